/** Measures one hang: starts the callers, stops a region or a replica, and finds the longest call. */
import { setMaxListeners } from "node:events";
import { median } from "../../test/support/measuring/report.ts";
import { pause } from "../../test/support/processes/gateway.ts";
import { times } from "../run.ts";
import type { Call, CallName } from "./calls.ts";
import { regions, type Target } from "./targets.ts";

export const faults = {
  leader: { title: "the leader's region", hangs: "leader", scope: "region" },
  follower: { title: "a follower's region", hangs: "follower", scope: "region" },
  "leader-replica": { title: "only the leader's replica", hangs: "leader", scope: "replica" },
  "follower-replica": { title: "only a follower's replica", hangs: "follower", scope: "replica" },
  asleep: { title: "the leader's region, in a sleeping namespace", hangs: "leader", scope: "region" },
} as const;

export const traffics = {
  /** The hang begins just before a call. During the pause before it, a worker or a watch begins to wait again. */
  lone: { pauseMs: 500, warmUpCalls: 4 },
  /** The pause keeps calls that cross no network from taking the whole processor. */
  steady: { pauseMs: 50, warmUpCalls: 10 },
} as const;

/** The callers in each region under steady traffic. */
export const steadyCallers = 4;

/** A hang ends after this time, even if a call still waits. */
const longestHangMs = 25_000;

export interface Hang {
  readonly call: CallName;
  readonly fault: keyof typeof faults;
  readonly traffic: keyof typeof traffics;
  /** Six rounds give each pair of a leader and a follower once. */
  readonly round: number;
  /** The callers begin calls for this long. The hang lasts until those calls have ended. */
  readonly seconds: number;
}

export interface Noticed {
  /** The median call before the hang. NaN if there was none. */
  readonly usualMs: number;
  readonly longestMs: number;
  /** The errors after which a caller has repeated its call. */
  readonly errors: readonly unknown[];
}

interface Caller {
  readonly call: Call;
  /** False for a caller in a region that hangs as a whole. */
  readonly counts: boolean;
  readonly calls: { readonly endedAt: number; readonly ms: number }[];
  readonly errors: unknown[];
}

/** Repeats a call that fails. Its time runs from the first try. */
async function callOnce({ call, calls, errors }: Caller): Promise<void> {
  const began = performance.now();
  for (;;) {
    try {
      await call();
      return void calls.push({ endedAt: performance.now(), ms: performance.now() - began });
    } catch (error) {
      if (performance.now() - began > 2 * longestHangMs) throw error;
      errors.push(error);
      await pause(10);
    }
  }
}

/** @returns null if the leadership has moved before the hang. */
export async function measureHang(target: Target, hang: Hang): Promise<Noticed | null> {
  const [{ hangs, scope }, { pauseMs, warmUpCalls }] = [faults[hang.fault], traffics[hang.traffic]];
  const isAsleep = hang.fault === "asleep";
  const leader = regions[hang.round % 3] ?? "";
  const followers = regions.filter((region) => region !== leader);
  const [follower = "", third = ""] = hang.round % 6 < 3 ? followers : followers.toReversed();
  const hung = hangs === "leader" ? leader : follower;
  // The first caller is beside the replica that hangs, or in a healthy region that does not lead.
  const first = scope === "replica" ? hung : third;
  const everywhere = [first, ...regions.filter((region) => region !== first)];
  const places = hang.traffic === "lone" ? [first] : times(steadyCallers, () => everywhere).flat();
  const stop = async (): Promise<unknown> =>
    scope === "region" ? target.signal(hung, "SIGSTOP") : target.replica?.(hung, "hang");
  const resume = async (): Promise<unknown> =>
    scope === "region" ? target.signal(hung, "SIGCONT") : target.replica?.(hung, "resume");

  await target.lead(leader);
  const closing = new AbortController();
  setMaxListeners(0, closing.signal);
  const open = async (region: string): Promise<Caller> => {
    const call = await target.open(hang.call, region, closing.signal);
    return { call, counts: scope === "replica" || region !== hung, calls: [], errors: [] };
  };
  let [hungAt, endAt] = [Infinity, Infinity];
  let limit: NodeJS.Timeout | undefined;
  const begin = async (): Promise<void> => {
    if ((await target.leader(hung)) !== leader) return void (endAt = 0);
    if (isAsleep) await target.sleep?.();
    await stop();
    hungAt = performance.now();
    endAt = hungAt + hang.seconds * 1_000;
    limit = setTimeout(() => void resume(), longestHangMs);
  };
  try {
    const callers = await Promise.all(places.map(open));
    const counted = callers.filter(({ counts }) => counts);
    const isWarm = (): boolean => isAsleep || callers.every(({ calls }) => calls.length >= warmUpCalls);
    const loop = async (caller: Caller): Promise<void> => {
      for (; performance.now() < endAt; await pause(pauseMs)) {
        if (caller === callers[0] && hungAt === Infinity && isWarm()) await begin();
        await callOnce(caller);
      }
    };
    const others = Promise.allSettled(callers.filter(({ counts }) => !counts).map(loop));
    try {
      await Promise.all(counted.map(loop));
    } finally {
      endAt = 0;
      clearTimeout(limit);
      await resume();
    }
    await others;
    if (hungAt === Infinity) return null;
    const calls = counted.flatMap((caller) => caller.calls);
    return {
      usualMs: median(calls.filter(({ endedAt }) => endedAt < hungAt).map(({ ms }) => ms)),
      longestMs: Math.max(...calls.filter(({ endedAt }) => endedAt >= hungAt).map(({ ms }) => ms)),
      errors: counted.flatMap(({ errors }) => errors),
    };
  } finally {
    closing.abort();
  }
}
