/**
 * The two kinds of clock that `synod.clock({ source })` offers. `regions` compares the clocks of all regions. `gateway`
 * trusts the one server that receives the request. A clock measures in rounds of a few requests. The kinds differ in
 * the route, the pace of the rounds, and the error messages.
 */
import { SynodError } from "../error.ts";
import type { ClocksJson, TimeJson } from "../json-types.ts";
import { regionsRoute } from "./region-times.ts";
import type { ClockTime, TimeRoute } from "./time-exchanges.ts";
import type { ReceivedResponse } from "../transport/transport.ts";

export interface ClockKind {
  readonly route: TimeRoute<ClockTime>;
  /**
   * The number of requests in a round. One is not enough, because the first is often slow: it may open a connection,
   * wait for a browser's preflight, or wake a region.
   */
  readonly requests: number;
  /** The pause between two rounds is 2 to the power of this value, in seconds. */
  readonly poll: number;
  /** Checks the response to the clock's very first request. If it throws, the transport repeats the request. */
  readonly acceptFirst: (response: ReceivedResponse) => void;
  /** The message of the error if the first round finds no time. */
  readonly unsynchronised: (reason: string) => string;
  /** The message of the warning if a later round finds none. */
  readonly unconfirmed: (reason: string) => string;
}

/** Without a token, one address may send 120 requests a minute. With two requests every 64 s, 60 clocks fit. */
const regions: ClockKind = {
  route: regionsRoute,
  requests: 2,
  poll: 6,
  acceptFirst: requireMajority,
  unsynchronised: (reason) => `no majority of the regions agrees on the time (${reason}): see \`synod time --regions\``,
  unconfirmed: (reason) => `the regions did not confirm the time (${reason}): see \`synod time --regions\``,
};

/**
 * Meant for pages with many visitors, so a round runs only every 512 s. A poor measurement would stay in use for that
 * long, so a round has four requests. The limit of 120 a minute still lets 30 clocks start at once behind one address.
 */
const gateway: ClockKind = {
  route: {
    path: "/time",
    stampIn: (json) => (json as TimeJson).t3,
    timesIn: (json, sent, received) => [gatewayTimeIn(json as TimeJson, sent, received)],
  },
  requests: 4,
  poll: 9,
  acceptFirst: () => undefined,
  unsynchronised: (reason) => `the gateway's responses have no usable time (${reason}): see \`synod time --regions\``,
  unconfirmed: (reason) => `the gateway did not confirm the time (${reason}): see \`synod time --regions\``,
};

export const clockKinds = { regions, gateway } as const;

/**
 * Just after a start, some regions may not answer in time. The error makes the transport repeat the request until more
 * than half of them do.
 */
function requireMajority({ json }: ReceivedResponse): void {
  const { regions: all } = json as ClocksJson;
  const silent = all.filter(({ reachable }) => !reachable).map(({ region }) => region);
  if (2 * silent.length < all.length) return;
  throw new SynodError("clock-unreachable", `the clocks in ${silent.join(", ")} did not answer`, { retryable: true });
}

function gatewayTimeIn(time: TimeJson, sent: number, received: number): ClockTime {
  const { t2, t3, leap, stratum } = time;
  const { tick_ms: tickMs, root_delay_ms: rootDelayMs, root_dispersion_ms: rootDispersionMs } = time;
  return { answer: { t1: sent, t2, t3, t4: received, tickMs, leap, stratum, rootDelayMs, rootDispersionMs } };
}
