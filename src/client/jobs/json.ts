/** Writes the JSON of a request that contains the data of a job. */
import { invalid } from "../error.ts";
import { warnOfLostContent } from "../arguments/mistakes.ts";
import { warnOnce } from "../errors/warning.ts";

/**
 * Like `JSON.stringify`, but warns when `NaN` or `Infinity` becomes `null`.
 * @throws {SynodError} `invalid-argument` for a BigInt.
 */
export const jsonOf = (body: unknown): string =>
  JSON.stringify(body, function (this: unknown, name, value: unknown) {
    if (typeof value === "bigint") {
      throw invalid(`the BigInt ${value} in "${name}" cannot be sent as JSON: send it as a string`);
    }
    if (typeof value === "object") warnOfLostContent(value);
    if (typeof value !== "number" || Number.isFinite(value)) return value;
    // A queue's limit of null means no limit.
    const isLimit = value === Infinity && this === body && /^(concurrency|perGroup)$/.test(name);
    const place = Array.isArray(this) ? "an array" : `"${name}"`;
    if (!isLimit) warnOnce(`JSON has no number ${value}, so it is sent as null in ${place}`);
    return null;
  });
