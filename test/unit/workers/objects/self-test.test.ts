/** A replica's self-test needs a timer and a majority of the acceptors. */
import { expect, it } from "vitest";
import { limits } from "../../../../src/support/limits.ts";
import { SelfTest } from "../../../../workers/objects/replica/self-test.ts";
import { settled } from "../fixture.ts";

const acceptors = ["wnam", "enam", "weur"].map((region) => ({ namespace: "n", region }));

function replica() {
  const state = { now: 0, calls: 0, runsTimers: true, failing: [] as string[], hung: [] as string[] };
  const test = new SelfTest({
    now: () => state.now,
    after(_ms, then) {
      if (state.runsTimers) then();
      return () => undefined;
    },
    call(_port, { region }, _message, _timeoutMs, answer) {
      state.calls += 1;
      if (!state.hung.includes(region)) answer(state.failing.includes(region) ? null : "identity");
    },
  });
  return { state, passes: async (isCutOff = false) => test.passes(acceptors, isCutOff) };
}

it("[G65] passes with a majority, and does not wait for a region that hangs", async () => {
  const { state, passes } = replica();
  state.hung = ["wnam"];
  expect(await passes()).toBe(true);
});

it("[G65] reuses a success for a while, unless other calls have failed, and never reuses a failure", async () => {
  const { state, passes } = replica();
  await passes();
  state.failing = ["enam", "weur"];
  expect([await passes(), state.calls]).toEqual([true, 3]);
  expect([await passes(true), await passes()]).toEqual([false, false]);

  state.failing = [];
  expect(await passes()).toBe(true);
  state.failing = ["enam", "weur"];
  state.now += limits.log.selfTestReusedMs;
  expect(await passes()).toBe(false);
});

it("[G65] does not pass without timers, even after a recent success", async () => {
  const { state, passes } = replica();
  await passes();
  state.runsTimers = false;
  expect(await Promise.race([passes(), settled().then(() => "open")])).toBe("open");
});
