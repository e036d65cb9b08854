/**
 * Version skew: during a deployment old and new code talk to each other. The next version understands this one's
 * messages and its own; this one refuses the next one's by name (W1). Bodies are the same: what is tested is the envelope.
 */
import type { Decoded, Undecodable } from "../../src/wire/envelope.ts";

const ours = '{"v":1,';
const theirs = '{"v":2,';

const withOldestSemantics = (message: string): string =>
  message.replace(/"knows":\d+/, '"knows":1').replace(/"semantics":\d+,/, "");

export class Dialect {
  /** Runs the next version. */
  next = false;
  /** Runs the previous version: it reports the oldest semantics, and learns of no newer ones. */
  previous = false;

  /** A message as it leaves. */
  speak(message: string): string {
    if (this.previous) return withOldestSemantics(message);
    return this.next && message.startsWith(ours) ? theirs + message.slice(ours.length) : message;
  }

  /** A message as it is understood here. */
  hear(message: string): string {
    if (this.previous) return withOldestSemantics(message);
    return this.next && message.startsWith(theirs) ? ours + message.slice(theirs.length) : message;
  }
}

/** @returns null for a message of an unknown version. @throws {Error} for one that no version of ours would write. */
export function understood<T>(decoded: Decoded<T>): T | null {
  if (decoded.ok) return decoded.body;
  refuseForeign(decoded.why);
  return null;
}

/** @throws {Error} for a message that no version of ours would write. */
export function refuseForeign(why: Undecodable): void {
  if (why.type !== "unknown-version") throw new Error(`[W1] the codec refused its own message: ${JSON.stringify(why)}`);
}
