/** The value in which `once` stores a result. */
import { utf8Length } from "../../support/bytes.ts";
import { requestLimits } from "../../support/limits/requests.ts";
import { SynodError } from "../error.ts";
import { jsonOf } from "../arguments/json.ts";
import type { Entry } from "../keys/value.ts";

export interface Stored {
  /** By Synod's clock, in ms since 1970. The key itself may end later, as a lease does after an outage (E4). */
  readonly freshUntil: number;
  readonly result?: unknown;
}

/** @returns the entry's value if it is fresh. */
export function freshIn(entry: Entry | null, now: number): Stored | null {
  const stored = entry === null ? null : storedIn(entry);
  return stored !== null && now < stored.freshUntil ? stored : null;
}

/** @throws {SynodError} `invalid-value` */
function storedIn(entry: Entry): Stored {
  try {
    const stored = entry.json<Stored>();
    if (typeof stored.freshUntil === "number") return stored;
  } catch {
    // The error below has the remedy for a value that is not JSON, too.
  }
  const message = `once: the key ${entry.key} has a value that once has not stored. Delete it, or use another key`;
  throw new SynodError("invalid-value", message, { outcome: "not-applied" });
}

/** @returns the JSON of `stored`. @throws {SynodError} `invalid-value` */
export function textOf(key: string, stored: Stored): string {
  const refused = (why: string, cause?: unknown): SynodError =>
    new SynodError("invalid-value", `once: the result for ${key} ${why}`, { outcome: "not-applied", cause });
  const type = typeof stored.result;
  if (type === "function" || type === "symbol") throw refused(`is not JSON: it is a ${type}`);
  let text: string;
  try {
    text = jsonOf(stored);
  } catch (cause) {
    throw refused(`is not JSON: ${(cause as Error).message}`, cause);
  }
  const bytes = utf8Length(text);
  if (bytes <= requestLimits.valueBytes) return text;
  throw refused(`needs ${bytes} bytes as JSON, and a value may have ${requestLimits.valueBytes}`);
}
