/**
 * Enforces the limits of a Durable Object's database in tests, because `node:sqlite` allows more.
 * @see https://developers.cloudflare.com/durable-objects/platform/limits/
 */
import type { SqlValue } from "../../src/support/sql.ts";

const boundValues = 100;
const statementBytes = 100_000;
const valueBytes = 2 * 1024 * 1024;

/**
 * @throws {RangeError} for a statement that is too long, too many bindings, a value that is too large or a non-integer.
 */
export function checkPlatformLimits(statement: string, bindings: readonly SqlValue[]): void {
  if (statement.length > statementBytes) throw new RangeError(`a statement has at most ${statementBytes} bytes`);
  if (bindings.length > boundValues)
    throw new RangeError(`${bindings.length} values: at most ${boundValues} are bound`);
  for (const value of bindings) {
    if (typeof value === "number" && !Number.isSafeInteger(value)) throw new RangeError(`cannot bind ${value}`);
    const size = typeof value === "string" || value instanceof Uint8Array ? value.length : 0;
    if (size > valueBytes) throw new RangeError(`a value has at most ${valueBytes} bytes, not ${size}`);
  }
}
