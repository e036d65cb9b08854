/** No command drops the value of a repeated flag silently. */
import { expect, it, onTestFinished, vi } from "vitest";
import { invoke, type Command } from "../../../src/cli/command.ts";
import { loadCommands } from "../../../src/cli/commands.ts";

const commands = await loadCommands();

/** Parses a command line, and runs nothing. */
async function parsed(declared: Command, line: string) {
  const written = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => written.mockRestore());
  written.mockClear();
  const run = vi.fn<Command["run"]>(async () => 0);
  await invoke({ name: declared.name, about: "", usage: [""], flags: declared.flags, run }, line.split(" "));
  return { values: run.mock.calls[0]?.[0].values, warnings: written.mock.calls.map(([text]) => text) };
}

const warningOf = (flag: string): string => `synod: --${flag} was given 2 times, and only its last value is used\n`;

it.each(commands.map((one) => [one.name, one] as const))(
  "synod %s joins lists, and warns of other flags",
  async (name, one) => {
    for (const [flag, { value, about }] of Object.entries(one.flags)) {
      if (value === undefined) continue;
      // The regions of a local server are one value, which has exactly 3 or 5 names.
      const isList = name !== "start" && (/,|^(LIST|RANGES|VERBS)$/.test(value) || about.includes("by commas"));
      expect(await parsed(one, `--${flag} a,b --${flag}=b,c`), flag).toEqual(
        isList
          ? { values: { [flag]: "a,b,c" }, warnings: [] }
          : { values: { [flag]: "b,c" }, warnings: [warningOf(flag)] },
      );
      expect(await parsed(one, `--${flag} a --${flag} a`), flag).toEqual({ values: { [flag]: "a" }, warnings: [] });
    }
  },
);

it.each([
  ["--addresses any --addresses ::1", "addresses", "::1"],
  ["--addresses ::1 --addresses any", "addresses", "any"],
  ["--ns shop --keys a/ --may write --locks b/ --may read", "may", "read"],
  ["--ns shop --may write --ns billing --may read --keys a/", "may", "read"],
])("synod token does not join %s", async (line, flag, last) => {
  const token = commands.find(({ name }) => name === "token") ?? expect.fail();
  const { values, warnings } = await parsed(token, line);
  expect(values).toMatchObject({ [flag]: last });
  expect(warnings).toContain(warningOf(flag));
});
