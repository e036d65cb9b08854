/**
 * The value in which `once` stores a result: `{ freshUntil, result }`.
 *
 * A result that JSON cannot hold, such as a `Response`, shows up only after the work has had its effects. If nothing were
 * stored, each caller would repeat them, and then fail too. So `{ refusedUntil, refusal }` is stored instead, and all
 * callers fail without running the work (SPEC G24). That form has no `freshUntil`, so no reader takes it for a result.
 */
import { utf8Length } from "../../support/bytes.ts";
import { parseJson } from "../../support/json/json-shape.ts";
import { requestLimits } from "../../support/limits/requests.ts";
import { SynodError } from "../error.ts";
import { resultJsonOf } from "../arguments/json.ts";
import type { Entry } from "../keys/value.ts";

export interface Stored {
  /** By Synod's clock, in ms since 1970. The key itself may end later, as a lease does after an outage (E4). */
  readonly freshUntil: number;
  readonly result?: unknown;
  /** Why the result could not be converted to JSON. */
  readonly refusal?: string;
}

/** A refusal names a field of the result, whose name can have any length. */
const refusalCharacters = 1_000;

const invalidValue = (text: string): SynodError =>
  new SynodError("invalid-value", `once: ${text}`, { outcome: "not-applied" });

/** @returns the entry's value if it is fresh. */
export function freshIn(entry: Entry | null, now: number): Stored | null {
  const stored = entry === null ? null : storedOf(entry.key, entry.text());
  return stored !== null && now < stored.freshUntil ? stored : null;
}

/** @throws {SynodError} `invalid-value` */
export function storedOf(key: string, text: string): Stored {
  const { freshUntil, result, refusedUntil, refusal } = Object(parseJson(text)) as Readonly<Record<string, unknown>>;
  if (typeof freshUntil === "number") return { freshUntil, result };
  if (typeof refusedUntil === "number") return { freshUntil: refusedUntil, refusal: String(refusal) };
  throw invalidValue(`the key ${key} has a value that once has not stored. Delete it, or use another key`);
}

export const refusalOf = (key: string, refusal: string): SynodError =>
  invalidValue(
    `the result for ${key} is not JSON: ${refusal}. The work has run, and is not repeated until its ttl ends. ` +
      "Correct what it returns, and then delete the key",
  );

/** @throws {SynodError} `invalid-value` for a refusal. */
export function resultIn(key: string, { result, refusal }: Stored): unknown {
  if (refusal !== undefined) throw refusalOf(key, refusal);
  return result;
}

/** @returns the value for the key. @throws {SynodError} `invalid-value` if the result is too large. */
export function textOf(key: string, freshUntil: number, result: unknown): string {
  let text: string;
  try {
    const json = resultJsonOf(result);
    text = `{"freshUntil":${freshUntil}${json === undefined ? "" : `,"result":${json}`}}`;
  } catch (error) {
    const refusal = (error instanceof Error ? error.message : String(error)).slice(0, refusalCharacters);
    return JSON.stringify({ refusedUntil: freshUntil, refusal });
  }
  const bytes = utf8Length(text);
  if (bytes <= requestLimits.valueBytes) return text;
  throw invalidValue(
    `the result for ${key} needs ${bytes} bytes as JSON, and a value may have ${requestLimits.valueBytes}`,
  );
}
