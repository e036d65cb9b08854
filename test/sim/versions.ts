/**
 * Version skew: old and new code exchange messages during a deployment. The next version understands both formats. The
 * current version rejects the next one's messages as `unknown-version` (W1). Only the envelopes of the two differ.
 */
import { oldestPeerSemantics } from "../../src/store/shared/semantics.ts";
import type { Decoded, Undecodable } from "../../src/wire/envelope.ts";

const ours = '{"v":1,';
const theirs = '{"v":2,';

const asOldestPeer = (message: string): string =>
  message.replace(/"(knows|semantics)":\d+/g, `"$1":${oldestPeerSemantics}`);

export class WireVersion {
  /** Runs the next version. */
  next = false;
  /** Runs the previous version: it reports the oldest semantics of a peer, and learns of no newer ones. */
  previous = false;

  /** Converts an outgoing message to this node's version. */
  speak(message: string): string {
    if (this.previous) return asOldestPeer(message);
    return this.next && message.startsWith(ours) ? theirs + message.slice(ours.length) : message;
  }

  /** Converts an incoming message as this node's version would read it. */
  hear(message: string): string {
    if (this.previous) return asOldestPeer(message);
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
