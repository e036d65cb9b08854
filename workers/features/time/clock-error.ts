/**
 * The error of the platform's clocks. Cloudflare publishes no bound, so these are assumptions. Every answer states
 * them, separately from measured values such as the delays between regions.
 */

/** The platform's clock moves in whole milliseconds. */
export const tickMs = 1;
/** NTP's precision (RFC 5905), in log2 seconds: 2^-9 s = 1.95 ms is the smallest power of two not below a tick. */
export const precision = -9;
/** ASSUMPTION: the data centres' hosts follow public time servers at stratum 2 or 3. */
export const stratum = 3;
/** ASSUMPTION: the greatest difference between a data centre's clock and UTC, smeared leap seconds aside. */
export const platformErrorMs = 25;
/**
 * ASSUMPTION: on Cloudflare, the clock advances only at I/O. So a timestamp is too early by the computing time since
 * the last I/O, which for a time request is far less than this.
 */
const frozenMs = 2;
/** The clock's total assumed error (NTP's root dispersion). A client adds half of its own round trip to it. */
export const rootDispersionMs = platformErrorMs + frozenMs;
