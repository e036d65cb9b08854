/** `measureHang` in virtual time, with a cluster whose calls take known times. */
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { measureHang, type Hang } from "../../../bench/outage/hang.ts";
import type { Target } from "../../../bench/outage/targets.ts";
import { pause } from "../../support/processes/gateway.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** A call takes 100 ms. In the first second of a hang it fails, and in a stopped region it fails throughout. */
async function measure(given: Partial<Hang>, leaderMoves = false) {
  const events = new Set<string>();
  let [leader, stopped, hungAt] = ["", "", -Infinity];
  const note = async (region: string, what: string): Promise<void> => {
    events.add(`${what} ${region}`);
    stopped = what === "SIGSTOP" ? region : "";
    if (what === "SIGSTOP" || what === "hang") hungAt = performance.now();
  };
  const target: Target = {
    lead: async (region) => void (leader = region),
    leader: async () => (leaderMoves ? "elsewhere" : leader),
    signal: note,
    replica: note,
    async open(_, region) {
      events.add(`caller ${region}`);
      return async () => {
        await pause(100);
        if (region === stopped || performance.now() < hungAt + 1_000) throw new Error("late");
      };
    },
  };
  const noticed = measureHang(target, {
    call: "put",
    fault: "leader",
    traffic: "lone",
    round: 0,
    seconds: 3,
    ...given,
  });
  await vi.runAllTimersAsync();
  return { noticed: await noticed, events: [...events].join(", ") };
}

it.each([
  ["leader", "caller weur, SIGSTOP wnam, SIGCONT wnam"],
  ["follower", "caller weur, SIGSTOP enam, SIGCONT enam"],
  ["leader-replica", "caller wnam, hang wnam, resume wnam"],
  ["follower-replica", "caller enam, hang enam, resume enam"],
] as const)(
  "the fault %s places its lone caller, and times a repeated call from its first try",
  async (fault, events) => {
    expect(await measure({ fault })).toMatchObject({ events, noticed: { usualMs: 100, longestMs: 1_090 } });
  },
);

it("callers in the region that hangs do not count", async () => {
  const { noticed, events } = await measure({ traffic: "steady" });
  expect(events).toContain("caller wnam");
  expect(noticed?.longestMs).toBeLessThan(1_300);
});

it("nothing is measured if the leadership has moved before the hang", async () => {
  expect((await measure({}, true)).noticed).toBeNull();
});
