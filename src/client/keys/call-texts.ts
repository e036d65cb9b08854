/** How the errors of a watch or a batch name their keys. */
import { SynodError } from "../error.ts";
import { nameText, type Locate } from "../errors/call-site.ts";
import type { Operation } from "./operation.ts";
import { decodeValue } from "./encoding.ts";

/** Such as `{ prefix: "a/" }`, or `"a"` for a key. */
export function watchedText(watched: unknown): string {
  const range = Object(watched) as Readonly<Record<string, unknown>>;
  const field = ["key", "prefix", "from"].find((one) => range[one] !== undefined);
  return field === undefined ? nameText(watched) : `{ ${field}: ${nameText(range[field])} }`;
}

/** Makes each error among the results of a batch name its operation. */
export const locateInBatch = (
  results: readonly unknown[],
  locate: Locate,
  operations: readonly Operation<unknown>[],
): readonly unknown[] =>
  results.map((one, at) => (SynodError.is(one) ? locate(one, `: ${operationText(operations[at])}`) : one));

/** Such as `op.put("a")`. */
export function operationText(operation: Operation<unknown> | undefined): string {
  const [verb, fields] = Object.entries(operation?.body ?? {})[0] ?? [];
  const { key = "", keyEncoding } = Object(fields) as { readonly key?: string; readonly keyEncoding?: "base64" };
  return `op.${verb}(${nameText(decodeValue(key, keyEncoding))})`;
}
