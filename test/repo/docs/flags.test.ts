/** Many commands of the manual need a deployment, so no test runs them. Their flags must still exist. */
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { expect, it } from "vitest";
import { loadCommands } from "../../../src/cli/commands.ts";
import { manualPages } from "../../e2e/support/manual-page.ts";

const root = resolve(import.meta.dirname, "../../..");
const declared = new Map((await loadCommands()).map(({ name, flags }) => [name, ["help", ...Object.keys(flags)]]));

/** A call ends with its line or its code span, or where another program begins. */
const call = /(?<![\w/-])synod ([a-z]+) ((?:(?! -- |synod )[^\n`|;&)])*)/g;

function unknownFlagsIn(text: string): readonly string[] {
  return [...text.replaceAll("\\\n", " ").matchAll(call)].flatMap(([, name = "", rest = ""]) => {
    const flags = rest.replace(/(?<=--exec) .*/, "").match(/(?<=(?:^| )--)[a-z][a-z-]*/g) ?? [];
    const unknown = flags.filter((flag) => declared.get(name)?.includes(flag) !== true);
    return unknown.map((flag) => `synod ${name} --${flag}`);
  });
}

it("finds a flag that its command lacks", () => {
  const text = "`synod restore backups --all \\\n --nothing`, and `synod lock a --wait 1 -- ls --all`";
  expect(unknownFlagsIn(text)).toEqual(["synod restore --nothing"]);
});

it("each flag of `synod` in the manual exists", () => {
  const unknown = manualPages.flatMap((page) =>
    unknownFlagsIn(readFileSync(resolve(root, page), "utf8")).map((one) => `${page}: ${one}`),
  );
  expect(unknown).toEqual([]);
});
