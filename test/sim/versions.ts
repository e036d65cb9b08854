/**
 * Version skew: old and new code exchange messages during a deployment. The next version understands both formats. The
 * current version rejects the next one's messages as `unknown-version` (W1). Only the envelopes of the two differ.
 */
import type { Decoded, Undecodable } from "../../src/wire/envelope.ts";

const ours = '{"v":1,';
const theirs = '{"v":2,';

/** Version 0.1.0, which has semantics 1, reports none to gateways. No earlier version has the hints of L25, L32 and L42. */
const withSemanticsUpTo = (message: string, most: number): string =>
  message
    .replace(/,"signs":true|,"cutOff":true|,"lateAt":"[a-z-]+"|"lateAt":"[a-z-]+",?/g, "")
    .replace(/"knows":(\d+)/, (_, knows: string) => `"knows":${Math.min(Number(knows), most)}`)
    .replace(/"semantics":\d+,/, most === 1 ? "" : `"semantics":${most},`);

export class WireVersion {
  /** Runs the next version. */
  next = false;
  /** Runs an earlier version: it reports `previousSemantics`, and learns of no newer ones. */
  previous = false;
  previousSemantics = 1;

  /** Converts an outgoing message to this node's version. */
  speak(message: string): string {
    if (this.previous) return withSemanticsUpTo(message, this.previousSemantics);
    return this.next && message.startsWith(ours) ? theirs + message.slice(ours.length) : message;
  }

  /** Converts an incoming message as this node's version would read it. */
  hear(message: string): string {
    if (this.previous) return withSemanticsUpTo(message, this.previousSemantics);
    return this.next && message.startsWith(theirs) ? ours + message.slice(theirs.length) : message;
  }
}

/** @returns null for a message of an unknown version. @throws {Error} for a malformed message. */
export function understood<T>(decoded: Decoded<T>): T | null {
  if (decoded.ok) return decoded.body;
  assertUnknownVersion(decoded.why);
  return null;
}

/** @throws {Error} unless decoding failed because of an unknown version. */
export function assertUnknownVersion(why: Undecodable): void {
  if (why.type !== "unknown-version") throw new Error(`[W1] the codec refused its own message: ${JSON.stringify(why)}`);
}
