/** What commands with several verbs share: checking the arguments of a verb, and printing responses and lists. */
import type { Invocation } from "../command.ts";
import { UsageError } from "../../program/errors.ts";
import { deliver, print } from "../../program/output.ts";
import { connectionFlags, line } from "./client.ts";

/**
 * Checks a command line against the form of its verb, such as `retry ID [--from STEP]`.
 * @throws {UsageError} if the number of arguments is wrong, or a flag belongs to another verb.
 */
export function checkForm(name: string, forms: readonly string[], invocation: Invocation<string>): void {
  const { words, values, switches } = invocation;
  const form = forms.find((one) => one.split(" ", 1)[0] === words[0]) ?? "";
  const named = form.replace(/ \[?--.*/, "").split(" ");
  const fits = words.length <= named.length && words.length >= named.filter((one) => !one.startsWith("[")).length;
  const allowed = ["json", ...Object.keys(connectionFlags), ...(form.match(/(?<=--)[a-z-]+/g) ?? [])];
  const stray = [...Object.keys(values), ...switches].find((flag) => !allowed.includes(flag));
  if (stray !== undefined) throw new UsageError(`--${stray} does not belong to synod ${name} ${form}`);
  if (!fits) throw new UsageError(`the arguments are: synod ${name} ${form}`);
}

/** The verbs of a command: the first word of each usage line. */
export const verbsOf = (forms: readonly string[]): readonly string[] => forms.map((form) => form.replace(/ .*/, ""));

/** Prints the response as a line of JSON. @returns the exit code: 0 if `isYes`, else 1. */
export function printResponse(response: unknown, isYes = true): number {
  print(line(response));
  return isYes ? 0 : 1;
}

/** A write for each line of a long list would cost more than fetching the list. */
const charactersPerWrite = 16 * 1024;

/** Prints a list that ends, with many items in one write. If the list fails, its earlier items are still printed. */
export async function printEach<Item>(
  items: AsyncIterable<Item>,
  textOf: (item: Item) => string = line,
): Promise<number> {
  let text = "";
  try {
    for await (const item of items) {
      text += textOf(item);
      if (text.length < charactersPerWrite) continue;
      const isRead = await deliver(text);
      text = "";
      if (!isRead) break;
    }
  } finally {
    if (text !== "") await deliver(text);
  }
  return 0;
}

/** Prints each item as it arrives, no faster than the output is read. Stops if the output closes, as with `| head`. */
export async function printLive<Item>(items: AsyncIterable<Item>, textOf: (item: Item) => string): Promise<number> {
  for await (const item of items) if (!(await deliver(textOf(item)))) break;
  return 0;
}
