/** Users' text in the output of the command. */
import { afterEach, expect, it, vi } from "vitest";
import { deliver, log, print } from "../../../src/program/output.ts";
import { visible, visibleLines } from "../../../src/support/text/visible.ts";

const streams = [process.stdout, process.stderr];
const wereTerminals = streams.map(({ isTTY }) => isTTY);

afterEach(() => {
  vi.restoreAllMocks();
  streams.forEach((stream, at) => Object.assign(stream, { isTTY: wereTerminals[at] }));
});

async function written(isTTY: boolean, text: string): Promise<readonly string[]> {
  const found: string[] = [];
  for (const stream of streams) {
    stream.isTTY = isTTY;
    vi.spyOn(stream, "write").mockImplementation((chunk, done: unknown) => {
      found.push(Buffer.from(chunk).toString());
      (done as (() => void) | undefined)?.();
      return true;
    });
  }
  print(`${text}\n`);
  print(Buffer.from(`${text}\n`));
  log(text);
  await deliver(`${text}\n`);
  return found;
}

it("escapes control characters for a terminal, and keeps them for a pipe", async () => {
  const text = "a\u202eb\u001b[2J\rc\td";
  expect(await written(true, text)).toEqual(Array(4).fill("a\\u202eb\\u001b[2J\\u000dc\td\n"));
  expect(await written(false, text)).toEqual(Array(4).fill(`${text}\n`));
});

it.each([
  "\u061c",
  "\u200e",
  "\u200f",
  "\u2066",
  "\u200b",
  "\u200d",
  "\u2060",
  "\u00ad",
  "\u2028",
  "\u009b",
  "\u{e0041}",
])("escapes %j in a form that JSON reads back", (character) => {
  const escaped = visibleLines(JSON.stringify(`a${character}b`));
  expect([escaped, JSON.parse(escaped)]).toEqual([expect.stringMatching(/^[!-~]+$/), `a${character}b`]);
});

it("keeps emoji, scripts that need joiners, and the ends of lines", () => {
  for (const text of ["👩\u200d💻", "❤\ufe0f", "1\ufe0f\u20e3", "می\u200cروم", "שלום"])
    expect(visible(text)).toBe(text);
  expect(visibleLines("a\r\nb\n")).toBe("a\r\nb\n");
});
