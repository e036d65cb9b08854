/** The strict JSON parser with thousands of random documents. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { limits } from "../../../../src/support/limits.ts";
import { anyCharacter } from "../../../support/any-character.ts";
import { alike, shape, unitsOf } from "./both-paths.ts";

/** A generated document whose duplicate fields and depth are known. */
type Document =
  | { readonly type: "plain"; readonly text: string }
  | { readonly type: "list"; readonly of: readonly Document[] }
  | { readonly type: "object"; readonly of: readonly (readonly [name: string, spelling: string, of: Document])[] };

const words = [
  "a",
  "b",
  "",
  "__proto__",
  "constructor",
  "toJSON",
  "1",
  "0",
  "\\",
  '"',
  "{",
  ":",
  "\u{1f600}",
  "\ud800",
  "\u2028",
];
const name = fc.oneof(fc.constantFrom(...words), fc.string({ unit: anyCharacter, maxLength: 3 }));
const escaped = (text: string): string =>
  unitsOf(text)
    .map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`)
    .join("");

/** A string in normal spelling, or with every code unit escaped. */
const spelled = (text: string): fc.Arbitrary<string> =>
  fc.constantFrom(JSON.stringify(text), JSON.stringify(text), `"${escaped(text)}"`);
const named = name.chain((text) => spelled(text).map((spelling) => [text, spelling] as const));
const numbers = [
  "0",
  "-0",
  "1e400",
  "-1e400",
  "1E2",
  "1.0",
  "0.1",
  "9007199254740993",
  "1e-400",
  "5e-324",
  "-0.0",
  "12",
];
const plain = fc
  .oneof(
    fc.constantFrom("true", "false", "null", ...numbers),
    named.map(([, spelling]) => spelling),
    fc.double({ noNaN: true, noDefaultInfinity: true }).map((number) => JSON.stringify(number)),
  )
  .map((text): Document => ({ type: "plain", text }));
const { document } = fc.letrec<{ document: Document }>((tie) => ({
  document: fc.oneof(
    { depthSize: "small", withCrossShrink: true },
    plain,
    fc.array(tie("document"), { maxLength: 4 }).map((of): Document => ({ type: "list", of })),
    fc.array(fc.tuple(named, tie("document")), { maxLength: 4 }).map((of): Document => ({
      type: "object",
      of: of.map(([[text, spelling], field]) => [text, spelling, field]),
    })),
  ),
}));

function written(document: Document, blank: string): string {
  if (document.type === "plain") return document.text;
  const joined = (texts: readonly string[]): string => texts.join(`${blank},${blank}`);
  return document.type === "list"
    ? `[${joined(document.of.map((one) => written(one, blank)))}]`
    : `{${joined(document.of.map(([, spelling, of]) => `${spelling}:${blank}${written(of, blank)}`))}}`;
}

function saysTwice(document: Document): boolean {
  if (document.type === "plain") return false;
  if (document.type === "list") return document.of.some(saysTwice);
  const names = document.of.map(([name]) => name);
  return new Set(names).size < names.length || document.of.some(([, , of]) => saysTwice(of));
}

const depthOf = (document: Document): number =>
  document.type === "plain" ? 0 : 1 + Math.max(0, ...document.of.map((one) => depthOf("type" in one ? one : one[2])));

const isWrittenByAProgram = (text: string): boolean => {
  try {
    return JSON.stringify(JSON.parse(text)) === text;
  } catch {
    return false;
  }
};

describe("strict JSON", () => {
  it("rejects exactly duplicate members and excessive nesting, and otherwise equals JSON.parse", async () => {
    const seen = { quick: 0, slow: 0, refused: 0 };
    await fc.assert(
      fc.property(document, fc.constantFrom("", "", " ", "\n\t"), (document, blank) => {
        const text = written(document, blank);
        const answer = alike(text);
        expect(answer.ok).toBe(!saysTwice(document) && depthOf(document) <= limits.requests.jsonDepth);
        if (answer.ok) expect(shape(answer.value)).toBe(shape(JSON.parse(text)));
        seen[answer.ok ? (isWrittenByAProgram(text) ? "quick" : "slow") : "refused"] += 1;
      }),
      { numRuns: 3_000 },
    );
    // Coverage: each of the three cases occurred often.
    expect(Math.min(...Object.values(seen))).toBeGreaterThan(50);
  });

  it("both paths agree on corrupted texts", async () => {
    const piece = fc.constantFrom(
      ...unitsOf('{}[]",:\\ \t\n-+.eE019ntf\ufeff\u0000\u2028\ud800é'),
      '"a":1,',
      "\\u0061",
      "1e400",
      "//",
    );
    let stillJson = 0;
    await fc.assert(
      fc.property(document, fc.nat(), fc.nat(3), piece, (document, seed, length, piece) => {
        const text = written(document, "");
        const at = seed % (text.length + 1);
        const corrupted = text.slice(0, at) + piece + text.slice(at + length);
        if (alike(corrupted).ok) stillJson += 1;
      }),
      { numRuns: 3_000 },
    );
    expect(stillJson).toBeGreaterThan(50);
  });
});
