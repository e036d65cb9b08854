/** Limits of the requests that concurrent calls of the client library share, and of their bytes (SPEC G12, G13, G40). */
import { KiB, MiB } from "./sizes.ts";

export const sharingLimits = {
  /** A call with more JSON than this is large. It shares a request only with large calls, and delays no smaller one. */
  callCharacters: 16 * KiB,
  /** The calls of one request. More would save little, and the server could not start before all have arrived. */
  requestCalls: 256,
  /** The JSON of one request. In UTF-8 it stays below the 1 MiB that every version accepts. */
  requestCharacters: 256 * KiB,
  /** The calls of one request begin within this many ms. They have one deadline: that of the last call. */
  spreadMs: 100,
  /** While fewer requests of a route are open, the next one is sent at once. */
  promptRequests: 2,
  /** Otherwise it waits 1 ms for each open request, and at most this many ms. */
  waitMs: 10,
  /**
   * While this many small calls of a route are on their way, further ones wait. Limits connections and memory, and is half
   * of the commands that may wait at a replica.
   */
  openCalls: 2048,
  /**
   * While the requests of a route have this many characters or bytes under way, further ones wait. A slow server handles
   * so much well before any timeout, and it allows 8 MiB a second at a round trip of 250 ms.
   */
  windowSize: 2 * MiB,
  /** Calls up to this size never wait for the window. They include renewals and releases, which must not be late. */
  uncountedCallSize: 1 * KiB,
  /** A waiting request with this many ms left is always sent, because Synod responds within that time. */
  lastSendMs: 5_000,
  /** The keys with large values that a client remembers, to read them alone. */
  largeKeys: 1000,
} as const;
