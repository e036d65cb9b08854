/** Writes the JSON of a request that contains the data of a job. */
import { invalid } from "./error.ts";

/**
 * Like `JSON.stringify`, which would turn `NaN` and `Infinity` into `null`.
 * @throws {SynodError} `invalid-argument` for these and for a BigInt.
 */
export const jsonOf = (body: unknown): string =>
  JSON.stringify(body, function (this: unknown, name, value: unknown) {
    // A queue's limit of null means no limit.
    if (value === Infinity && this === body && /^(concurrency|perGroup)$/.test(name)) return null;
    if (typeof value === "bigint" || (typeof value === "number" && !Number.isFinite(value))) {
      throw invalid(`the number ${value} in "${name}" cannot be sent as JSON: send it as a string`);
    }
    return value;
  });
