/** The rules of a cached list of instances hold after any order of events, as overlapping refreshes can cause it. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import * as rules from "../../../src/client/cache/list-rules.ts";

const timeoutMs = 15_000;
const duration = fc.constantFrom(0, 50, 400, 950, 1_000, 1_900, 2_000, 5_000, 20_000);

const event = fc.oneof(
  fc.record({ type: fc.constantFrom("begin", "late", "expiry", "deletion") }),
  fc.record({ type: fc.constant("outage"), isLatest: fc.boolean() }),
  fc.record({
    type: fc.constant("found"),
    source: fc.constantFrom("exact", "routine", "fallback", "change"),
    revision: fc.integer({ min: 1, max: 4 }),
    isEmpty: fc.boolean(),
    tookMs: duration,
    wasOvertaken: fc.boolean(),
  }),
);
type Event = typeof event extends fc.Arbitrary<infer One> ? One : never;

function apply(state: rules.ListState, happened: Event, now: number): rules.ListState {
  switch (happened.type) {
    case "begin":
      return rules.afterBegin(state, now);
    case "late":
      return rules.afterLateness(state, timeoutMs, now);
    case "expiry":
      return rules.afterEarlyExpiry(state);
    case "deletion":
      return rules.afterDeletion(state);
    case "outage":
      return rules.afterOutage(state, happened.isLatest, now);
    case "found": {
      const { revision, isEmpty, tookMs } = happened;
      const list = { revision, items: isEmpty ? [] : [{}] };
      return rules.afterSuccess(rules.afterFinding(state, { ...happened, list, isCacheable: true }, now), tookMs);
    }
  }
}

interface Step {
  readonly before: rules.ListState;
  readonly happened: Event;
  readonly state: rules.ListState;
  readonly at: number;
  /** The time of a call between this event and the next. */
  readonly callAt: number;
}

/** Checks each beginning of random histories. */
async function forEachStep(check: (last: Step, steps: readonly Step[]) => void): Promise<void> {
  const history = fc.array(fc.tuple(event, duration), { maxLength: 12, size: "max" });
  const property = fc.property(
    fc.constantFrom(0, 2_000, 30_000),
    fc.boolean(),
    history,
    (maxAgeMs, isNamed, events) => {
      const steps: Step[] = [];
      for (const [happened, pauseMs] of events) {
        const { state: before = rules.initialState(maxAgeMs, isNamed), callAt: at = 0 } = steps.at(-1) ?? {};
        const step = { before, happened, state: apply(before, happened, at), at, callAt: at + pauseMs };
        steps.push(step);
        check(step, steps);
      }
    },
  );
  await fc.assert(property, { numRuns: 1_000 });
}

const planOf = ({ state, callAt }: Step, needsInstance = false): rules.CallAction =>
  rules.actionFor(state, { needsInstance, earlyRefresh: "routine" }, callAt);

const isTrouble = ({ happened }: Step): boolean =>
  happened.type === "late" || happened.type === "outage" || (happened.type === "found" && happened.tookMs >= 1_000);

test("[S16] a call takes a list without a wait only if that is younger than maxAge, or Synod has been slow since", async () => {
  await forEachStep((last, steps) => {
    if (planOf(last).waits) return;
    const found = steps.findLastIndex(({ happened }) => happened.type === "found");
    const ageMs = last.callAt - (steps[found]?.at ?? -Infinity);

    expect(last.state.list).not.toBeNull();
    expect(ageMs < last.state.maxAgeMs || steps.slice(found).some(isTrouble)).toBe(true);
  });
});

test("[S16] while a refresh is late, only a call that would otherwise fail waits, and for at most 2 s", async () => {
  await forEachStep((last) => {
    const { happened, state, at, callAt } = last;
    if (happened.type !== "late" || state.list === null || callAt >= at + timeoutMs) return;
    const mayWait = state.list.items.length === 0 && callAt < at + 2_000;

    expect(planOf(last).waits).toBe(false);
    expect(planOf(last, true).waits && !mayWait).toBe(false);
  });
});

test("[S16] a further late refresh does not prolong the wait for an instance", async () => {
  await forEachStep(({ before, happened, state, at }) => {
    if (happened.type !== "late") return;
    expect(rules.waitForInstanceMs(state, at)).toBeLessThanOrEqual(rules.waitForInstanceMs(before, at));
  });
});

test("[S16] a list gets a lower revision exactly from the latest linearizable lookup", async () => {
  await forEachStep(({ before, happened, state }) => {
    if (happened.type !== "found" || happened.revision >= (before.list?.revision ?? 0)) return;
    const counts = !happened.wasOvertaken && ["exact", "change"].includes(happened.source);
    expect(state.list?.revision).toBe(counts ? happened.revision : before.list?.revision);
  });
});

test("[S28] no call waits for a routine refresh, and none begins while the last lookup is in trouble", async () => {
  await forEachStep((last, steps) => {
    const action = planOf(last, true);
    if (action.refresh !== "routine") return;
    const { happened } = steps.findLast((step) => ["found", "late", "outage"].includes(step.happened.type)) ?? last;

    expect({ waits: action.waits, isStrict: last.state.isStrict, lastLookup: happened.type }).toEqual({
      waits: false,
      isStrict: false,
      lastLookup: "found",
    });
  });
});
