/** Limits of exchanges of time stamps. */
import { KiB } from "./sizes.ts";

export const timeLimits = {
  /** The requests that one address may send in a burst: for each region's clock, and for all other time requests. */
  timeBurst: 120,
  /**
   * The time requests per second of one address, on average: twice the recommended rate (`timeIntervalMs`), because
   * clients may share an address.
   */
  timePerSecond: 2,
  /** The recommended interval between time requests, in ms. A shorter one gives no better result. */
  timeIntervalMs: 1000,
  /** A time request, in bytes: an NTP packet of 48 bytes, or JSON with a stamp, a region, a nonce and a hash. */
  timeRequestBytes: 1024,
  /** The time sockets at one gateway. Each uses some of its isolate's 128 MB. */
  timeSockets: 1000,
  /** The bytes of unread answers after which a socket is closed. */
  timeUnreadBytes: 64 * KiB,
  /** The unanswered requests of one socket. */
  timeInFlight: 8,
  /** A socket is closed after this many messages that are invalid or too frequent. */
  timeFaults: 8,
  /**
   * How often `/time/regions` without `t1` reads each region's clock, to report the best reading. The first read wakes
   * the clock.
   */
  timeRounds: 4,
  /**
   * How long `/time/regions` with `t1` waits for further regions once a majority agrees, in ms. It is longer than a round
   * trip to the other side of the earth.
   */
  timeRestMs: 400,
  /** The pause before a clock object tries again to find out in which data centre it runs, in ms. */
  locationAgainMs: 60_000,
  /** How long a gateway that found its own clock wrong refuses time requests before it checks again, in ms. */
  timeDoubtMs: 60_000,
} as const;
