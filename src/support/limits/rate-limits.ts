/** The bounds of the rate limits that clients use (SPEC K11 to K19). */
export const rateLimitLimits = {
  /** The name of a rate limit, in bytes. */
  nameBytes: 512,
  /** The largest `limit`, `cost` and `reserve`. Sums of them stay exact. */
  permits: 1e12,
  /** The longest `per`, in seconds: a leap year. */
  perSeconds: 366 * 86_400,
  /** The entries of one name's row. With more, neighbours merge, which delays a permit's return by up to 5 % of `per`. */
  entries: 42,
  /** A client may hand out reserved permits for a tenth of `per`, but at least for a round trip between continents. */
  reserveMinMs: 500,
  /** The longest time for which a client may hand out reserved permits. No reset reaches them. */
  reserveMaxMs: 60_000,
  /** A gateway or a client repeats a refusal from memory for at most this long, so that a reset reaches it. */
  refusalMs: 60_000,
  /** This many overlapping calls beyond a limit are a flood. Fewer fit into one request, and do not keep a client busy. */
  floodCalls: 256,
  /** The names for which a gateway or a client keeps refusals or reserves, and a replica caches rows. */
  rememberedNames: 10_000,
  /** The least log time between two passes that delete idle names. Names are often idle after a minute. */
  sweepRoundMs: 60_000,
} as const;

/** For how many ms a client may hand out the reserved permits of a limit with this period. */
export const reserveMsOf = (perMs: number): number =>
  Math.min(Math.max(Math.floor(perMs / 10), rateLimitLimits.reserveMinMs), rateLimitLimits.reserveMaxMs);
