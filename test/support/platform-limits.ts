/**
 * Enforces the limits of a Durable Object's database in tests, because `node:sqlite` allows more.
 * @see https://developers.cloudflare.com/durable-objects/platform/limits/
 */
import { utf8Length } from "../../src/support/bytes.ts";
import type { SqlValue } from "../../src/support/storage/sql.ts";

const boundValues = 100;
const statementBytes = 100_000;
const rowBytes = 2_000_000;

/**
 * @throws {RangeError} for a statement that is too long, too many bindings, a non-integer, or values that
 * exceed a row together.
 */
export function checkPlatformLimits(statement: string, bindings: readonly SqlValue[]): void {
  if (statement.length > statementBytes) throw new RangeError(`a statement has at most ${statementBytes} bytes`);
  if (bindings.length > boundValues)
    throw new RangeError(`${bindings.length} values: at most ${boundValues} are bound`);
  for (const value of bindings)
    if (typeof value === "number" && !Number.isSafeInteger(value)) throw new RangeError(`cannot bind ${value}`);
  checkRowSize(bindings);
}

/** @throws {RangeError} if the values of a statement exceed a row together. */
export function checkRowSize(bindings: readonly unknown[]): void {
  let bytes = 0;
  for (const value of bindings) {
    if (typeof value === "string") bytes += value.length > 4096 ? utf8Length(value) : value.length;
    else bytes += value instanceof Uint8Array ? value.length : 8;
  }
  if (bytes > rowBytes) throw new RangeError(`a row has at most ${rowBytes} bytes, not ${bytes}`);
}
