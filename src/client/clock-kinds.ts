/** What differs between the sources of `synod.clock()`: the route, the pace of the requests, and the messages. */
import { SynodError } from "./error.ts";
import type { ClocksJson, TimeJson } from "./json-types.ts";
import { regionsRoute } from "./region-times.ts";
import type { ClockTime, TimeRoute } from "./time-exchanges.ts";
import type { ReceivedResponse } from "./transport/transport.ts";

export interface ClockKind {
  readonly route: TimeRoute<ClockTime>;
  /** The number of requests in a round. The first may open a connection, wait for a preflight or wake a region. */
  readonly requests: number;
  /** The pause between two rounds is 2 to the power of this value, in seconds. */
  readonly poll: number;
  /** Throws if the transport must repeat the clock's very first request. */
  readonly acceptFirst: (response: ReceivedResponse) => void;
  /** The message for a first round whose responses give no time. */
  readonly unsynchronised: (reason: string) => string;
  /** The message for a later one. */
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
 * For crowds, so rounds are rare. An error then lasts long, so a round has as many requests as let 30 clocks start at
 * once behind one address.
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
