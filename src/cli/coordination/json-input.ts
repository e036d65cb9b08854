/** Reads the data of jobs, runs and schedules from arguments, files and the output of programs: JSON, or text. */
import { roundedNumberIn } from "../../support/json-numbers.ts";
import { limits } from "../../support/limits.ts";
import { UsageError } from "../errors.ts";
import { readInput } from "../input.ts";

/** Reads UTF-8, or the UTF-16 that PowerShell writes. @param file `-` is standard input. */
export async function readText(file: string): Promise<string> {
  const bytes = await readInput(file, limits.operationsBodyBytes);
  try {
    return new TextDecoder(bytes[0] === 0xff && bytes[1] === 0xfe ? "utf-16le" : "utf-8", { fatal: true }).decode(
      bytes,
    );
  } catch {
    throw new UsageError(`${file === "-" ? "standard input" : file} is not UTF-8`);
  }
}

/** Beginnings of text that are no attempt at JSON: `[urgent]`, `[May 5, 10:00] done`, `{name}` and `{{name}}`. */
const label = /^\s*(\[[^"',[\]{}]+\]|\[[^"[\]{}]+\] +\w|\{+[^"',:[\]{}]+\})/;

/** What a user has typed. @throws {UsageError} if it looks like an object or an array, but is not JSON. */
export const valueIn = (text: string): unknown =>
  parsed(text, (trimmed, { message }) => {
    if (!/^\s*[{[]/.test(trimmed) || label.test(trimmed)) return trimmed;
    const reason = message.replaceAll(/\s+/g, " ");
    throw new UsageError(`the data is not JSON: ${reason}. To send it as text, write it as a JSON string`);
  });

/** What a program has printed. Everything that is not JSON is text, such as `[info] done`. */
export const resultIn = (text: string): unknown => parsed(text, (trimmed) => trimmed);

/** @throws {UsageError} for a number that would be rounded. */
function parsed(text: string, unlessJson: (trimmed: string, error: SyntaxError) => string): unknown {
  const trimmed = text.replace(/^\uFEFF/, "").trimEnd();
  let value: unknown;
  try {
    value = trimmed === "" ? null : JSON.parse(trimmed);
  } catch (error) {
    return unlessJson(trimmed, error as SyntaxError);
  }
  const rounded = roundedNumberIn(trimmed);
  if (rounded === null) return value;
  throw new UsageError(`the number ${rounded.number} would be rounded: put it in quotes`);
}
