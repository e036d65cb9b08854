/** Tests how a mutant finds the code that it replaces. */
import { describe, expect, it } from "vitest";
import { placesOf } from "./anchor.ts";
import { fileOf } from "./sources.ts";

const source = `
function settle(command: Command, now: number): void {
  // A comment
  remember(
    command, /* why */ outcome,
    "two words",
    now,
  );
  if (now > 3) remember(command);
}
`;
const found = (code: string): readonly string[] =>
  placesOf(code, source).map(({ start, end }) => source.slice(start, end));

describe("the code that a mutant replaces", () => {
  it("is found whatever its line breaks, comments and trailing commas are", () => {
    const [place, ...others] = found(`remember(command, outcome, "two words", now);`);
    expect(others).toEqual([]);
    expect(place).toMatch(/^remember\(\n[^]*now,\n {2}\);$/);
  });

  it.each([`remember(command, outcome, "two  words", now);`, "remember(commands", "now >= 3", ""])(
    "is not found where another token stands: %s",
    (code) => {
      expect(found(code)).toEqual([]);
    },
  );

  it("is found as often as it stands there", () => {
    expect(found("remember(")).toHaveLength(2);
    expect(found("remember( command")).toHaveLength(2);
  });

  it("is found in the file that it was moved to", () => {
    const find = "export function placeThatNobodyHas(";
    expect(fileOf({ file: "src/paxos/acceptor.ts", find, replace: "" })).toBe("src/paxos/acceptor.ts");
    expect(() => fileOf({ file: "src/old/acceptor.ts", find, replace: "" })).toThrow("0 files have");
    const moved = { file: "src/old/ballot.ts", find: "export function compareBallots(", replace: "" };
    expect(fileOf(moved)).toBe("src/paxos/ballot.ts");
  });
});
