/** A request context without a platform. The test supplies the transport, and timers advance the clock. */
import { seededRandom } from "../../../src/support/random.ts";
import type { Transport } from "../../../workers/adapters/port.ts";
import { Memory } from "../../../workers/isolate/memory.ts";
import type { RequestContext } from "../../../workers/context.ts";
import { root } from "../../../workers/http/permissions/principal.ts";

export const regions = ["wnam", "enam", "weur"] as const;

/** The real timers, even while a test uses fake ones: a request of an earlier test may still be running. */
const { setTimeout: later, clearTimeout: forget } = globalThis;

export function contextWith(call: Transport["call"]): RequestContext {
  let now = 1_800_000_000_000;
  return {
    config: {
      cluster: "c",
      datacenter: "c",
      regions,
      earlierRegions: [],
      home: null,
      expiryGuard: null,
      checkPrivate: false,
      checkAddresses: true,
      subrequests: Infinity,
      renewalsWait: "asked",
    },
    namespace: "n",
    principal: root,
    access: null,
    onInitialized: undefined,
    regions,
    origin: undefined,
    transport: { call },
    memory: new Memory(),
    random: seededRandom(1),
    handlerSources: () => [],
    coalesces: true,
    wakesObjects: false,
    open: true,
    callsLeft: () => Infinity,
    dataCentre: () => "local",
    now: () => now,
    clock: () => now,
    after(ms, then) {
      const at = now + ms;
      const timer = later(() => {
        now = Math.max(now, at);
        then();
      }, 0);
      return () => forget(timer);
    },
    address: (region) => ({ namespace: "n", region }),
    afterwards: () => undefined,
  };
}

/** A context with the global clock and timers, which a test may replace with fake ones. */
export const contextWithTimers = (call: Transport["call"]): RequestContext => ({
  ...contextWith(call),
  now: () => Date.now(),
  clock: () => Date.now(),
  after(ms, then) {
    const timer = setTimeout(then, ms);
    return () => clearTimeout(timer);
  },
});
