/** What commands with several verbs share: checking the arguments of a verb, and printing responses and lists. */
import type { Transport } from "../../client/transport.ts";
import type { Invocation } from "../command.ts";
import { UsageError } from "../errors.ts";
import { print } from "../output.ts";
import { connectionFlags, line } from "./client.ts";

/**
 * Checks a command line against the form of its verb, such as `retry ID [--from STEP]`.
 * @throws {UsageError} if the number of arguments is wrong, or a flag belongs to another verb.
 */
export function checkForm(name: string, forms: readonly string[], { words, values }: Invocation<string>): void {
  const form = forms.find((one) => one.startsWith(words[0] ?? "")) ?? "";
  const named = form.replace(/ \[?--.*/, "").split(" ");
  const fits = words.length <= named.length && words.length >= named.filter((one) => !one.startsWith("[")).length;
  const stray = Object.keys(values).find((flag) => !(flag in connectionFlags) && !form.includes(`--${flag} `));
  if (stray !== undefined) throw new UsageError(`--${stray} does not belong to synod ${name} ${form}`);
  if (!fits) throw new UsageError(`the arguments are: synod ${name} ${form}`);
}

/** @returns the exit code. */
export function printResponse(response: unknown, isYes = true): number {
  print(line(response));
  return isYes ? 0 : 1;
}

/** Prints all pages of a list, one line for each element. The last segment of the path names the list in the response. */
export async function printList(transport: Transport, path: string, query = new URLSearchParams()): Promise<number> {
  for (;;) {
    const { json } = await transport.send({ method: "GET", path: `${path}?${query.toString()}`, repeatable: "reads" });
    const { cursor, [path.replace(/.*\//, "")]: elements } = json as Readonly<Record<string, unknown>>;
    for (const one of elements as readonly unknown[]) print(line(one));
    if (typeof cursor !== "string") return 0;
    query.set("cursor", cursor);
  }
}
