/** Every command and flag of the last release is still there. `package.test.ts` checks its exports. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join, resolve } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { removedFlags } from "./recorded/breaks.ts";
import { readCommands } from "./recorded/commands.ts";
import { lastRelease } from "./recorded/versions.ts";

const root = resolve(import.meta.dirname, "../..");
const directory = mkdtempSync(join(tmpdir(), "synod-released-commands-"));
const synod = join(directory, "synod.mjs");
const { bin, scripts } = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as {
  readonly bin: Readonly<Record<string, string>>;
  readonly scripts: Readonly<Record<string, string>>;
};

/** The npm scripts that users run. The others are for contributors, and may change. */
const releasedScripts = ["start", "cluster", "dev", "prepare", "docs", "test"];

const words = (flags: readonly string[]): readonly string[] => flags.flatMap((flag) => flag.split(" "));

beforeAll(() => {
  const built = spawnSync(process.execPath, [join(root, "scripts/build.ts"), synod], { encoding: "utf8" });
  expect(built.stderr).toBe("");
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));

it("the released npm scripts are there", () => {
  expect(Object.keys(scripts)).toEqual(expect.arrayContaining(releasedScripts));
});

describe(`of ${lastRelease}`, () => {
  const commands = readCommands();

  it("`synod` is what the package installs", () => {
    expect(Object.keys(bin)).toContain("synod");
  });

  const own = Object.entries(commands.synod);
  it.each(own)("`synod %s` takes its flags", (command, flags) => {
    const kept = flags.filter((flag) => !removedFlags.includes(`${command} ${flag}`));
    const args = [...command.split(" "), ...words(kept), "--help"];
    const ran = spawnSync(process.execPath, [synod, ...args], { encoding: "utf8", cwd: directory });
    expect([ran.stderr, ran.status]).toEqual(["", 0]);
    expect(ran.stdout).toContain(`synod ${command.split(" ", 1)[0]}`);
    for (const verb of commands.verbs[command] ?? []) expect(ran.stdout).toMatch(new RegExp(`[ |]${verb}[ |\\n]`));
  });

  const withFlags = Object.entries(commands.scripts).filter(
    ([script, flags]) => releasedScripts.includes(script) && flags.length > 0,
  );
  it.each(withFlags)("`npm run %s` takes its flags", (script, flags) => {
    // An unknown flag ends the command before it does anything. The error names the first unknown flag.
    const unknown = "--no-such-flag";
    const path = [dirname(process.execPath), join(root, "node_modules/.bin"), process.env["PATH"]].join(delimiter);
    const ran = spawnSync("sh", ["-c", `${scripts[script]} "$@"`, "sh", ...words(flags), unknown], {
      encoding: "utf8",
      cwd: root,
      timeout: 30_000,
      env: { ...process.env, PATH: path },
    });
    expect(ran.stderr).toContain(`Unknown option '${unknown}'`);
    expect(ran.status).not.toBe(0);
  });
});
