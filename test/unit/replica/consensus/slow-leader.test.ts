/** A leader that measures itself, and a replica that is invited to succeed it, on virtual time. */
import { beforeEach, describe, expect, it } from "vitest";
import { Invitation } from "../../../../src/replica/consensus/invitation.ts";
import { OwnDelay } from "../../../../src/replica/consensus/own-delay.ts";
import { SlowLeader } from "../../../../src/replica/consensus/slow-leader.ts";
import { Calls, Step } from "../../../../src/replica/step.ts";
import { instant, slot } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { decodePeerRequest, encodePeerRequest } from "../../../../src/wire/peer-codec.ts";

let now: number;
let delay: OwnDelay;
let leader: SlowLeader;
let roundTrips: Record<string, number>;
let probes: number[];
let offers: string[];
let wakeAt: number | null;

beforeEach(() => {
  [now, probes, offers] = [100_000, [], []];
  roundTrips = { wnam: 1, enam: 580, weur: 560 };
  delay = new OwnDelay({ regions: Object.keys(roundTrips), askWhoIsThere: () => void probes.push(now) });
  leader = new SlowLeader("wnam", new Calls(), delay);
  leader.begin(instant(now), false);
});

/** Lets time pass. `drive` runs at each answer and timer, and `each` in every ms. */
function pass(ms: number, drive: (step: Step) => void, each = (): boolean => false): void {
  wakeAt = now + 1;
  for (const until = now + ms; now < until;) {
    now += 1;
    const answering = Object.entries(roundTrips).filter(([, took]) => probes.includes(now - took));
    for (const [region, took] of answering) delay.acceptorAnswered(region, instant(now - took), instant(now));
    if (!each() && answering.length === 0 && now !== wakeAt) continue;
    const step = new Step(instant(now));
    drive(step);
    ({ wakeAt } = step.effects(null));
    for (const { to, message } of step.sends) offers.push(`${to.region} ${"slowMs" in message ? message.slowMs : ""}`);
  }
}

const lead = (ms: number, each?: () => boolean): void => pass(ms, (step) => leader.measure(step, slot(0)), each);

function slowBatch(): boolean {
  leader.proposed([{ bytes: 100 }]);
  leader.suspect();
  return true;
}
const slowBatches = (): boolean => now % 100 === 0 && slowBatch();

describe("a leader after a slow batch", () => {
  it("[L23] offers the leadership to the nearest region after 1.5 s of slow probes, and then rests", () => {
    slowBatch();
    lead(1_800);
    expect(offers).toEqual([]);
    lead(60_000);
    expect([offers, probes.length, wakeAt]).toEqual([["weur 560"], 3, null]);
  });

  it.each([
    [limits.log.slowMs - 1, 1, 0],
    [limits.log.slowMs, 4, 1],
    [1_600, 2, 1],
    [limits.log.callMs + 1, 1, 0],
  ])("[L23] and a majority at %i ms makes %i probes and %i offers", (ms, ...expected) => {
    roundTrips = { wnam: 1, enam: ms, weur: ms };
    slowBatch();
    lead(10_000);
    expect([probes.length, offers.length]).toEqual(expected);
  });

  it("[L23] stays if one probe is fast", () => {
    slowBatch();
    lead(1_250);
    roundTrips = { wnam: 1, enam: 80, weur: 60 };
    lead(5_000);
    expect([probes.length, offers]).toEqual([3, []]);
  });

  it("[L23] probes again only after further commands, however late its timers are", () => {
    slowBatch();
    lead(20_000, () => (leader.suspect(), now % 100 === 0));
    expect(probes).toHaveLength(3);
  });

  it("pauses between probes that are fast", () => {
    roundTrips = { wnam: 1, enam: 10, weur: 10 };
    lead(5_000, slowBatches);
    expect(probes).toHaveLength(5);
  });

  it("asks the other regions in turn, with growing pauses", () => {
    lead(20_000, slowBatches);
    expect(offers).toEqual(["weur 560", "enam 560", "weur 560", "enam 560"]);
    lead(100_000, slowBatches);
    expect(offers).toHaveLength(8);
  });

  it.each([
    ["commands", 2, 100, true, 0],
    ["bytes", 0.01, 200_000, true, 0],
    ["events", 0, 0, true, 0],
    ["commands", 2, 100, false, 1],
  ])(
    "[L23] with many %s (%d per ms of %i bytes, late timers: %s) makes %i offers",
    (what, rate, bytes, late, count) => {
      slowBatch();
      lead(2_500, () => {
        if (now % 100 !== 0) return what === "events";
        if (late) delay.timerFired(limits.log.probeGapMs, instant(now));
        leader.proposed(Array.from({ length: 100 * rate }, () => ({ bytes })));
        return true;
      });
      expect(offers).toHaveLength(count);
    },
  );

  it("[L23] keeps the leadership for a while if it was slow from the moment it relieved a slow leader", () => {
    leader.begin(instant(now), true);
    lead(limits.log.slowRestMs, slowBatches);
    expect(offers).toEqual([]);
    lead(4_500, slowBatches);
    expect(offers).toHaveLength(1);
  });

  it("[L23] does not if it became slow later", () => {
    leader.begin(instant(now), true);
    lead(limits.log.slowTrialMs);
    lead(2_500, slowBatches);
    expect(offers).toHaveLength(1);
  });
});

describe("an invited replica", () => {
  function acceptances(invitation: Invitation, ms: number): number {
    let count = 0;
    pass(ms, (step) => void (count += Number(invitation.takeIfFast(step, slot(0)) !== null)));
    return count;
  }

  it.each([
    [250, 500, 1],
    [251, 500, 0],
    [399, 1_000, 1],
    [400, 1_000, 0],
    [399, null, 1],
    [400, null, 0],
  ])("[L24] with a majority at %i ms and a leader at %s ms accepts %i times", (ms, slowMs, count) => {
    roundTrips = { wnam: 1, enam: ms, weur: 900 };
    const invitation = new Invitation(delay);
    invitation.receive(instant(now), { leader: "enam", slowMs });
    expect([acceptances(invitation, 5_000), wakeAt]).toEqual([count, null]);
  });

  it("measures itself for every offer, but only now and then for its writes", () => {
    const invitation = new Invitation(delay);
    const counts = [null, null, 500, null, null, null, null, null].map((slowMs) => {
      invitation.receive(instant(now), { leader: "enam", slowMs });
      acceptances(invitation, 1_000);
      return probes.length;
    });
    expect(counts).toEqual([1, 1, 2, 2, 2, 2, 2, 3]);
  });

  it("forgets an offer that it could not act on", () => {
    const invitation = new Invitation(delay);
    invitation.receive(instant(now), { leader: "enam", slowMs: 500 });
    now += limits.log.callMs;
    expect([acceptances(invitation, 1_000), probes]).toEqual([0, []]);
  });
});

it("[L25] a replica's own delay is that of its majority or of a late timer, for a few seconds", () => {
  const recentMs = (afterMs: number): number => delay.recentMs(instant(now + afterMs));
  delay.acceptorAnswered("wnam", instant(now - 1), instant(now));
  expect(recentMs(0)).toBe(0);
  delay.acceptorAnswered("enam", instant(now - 600), instant(now));
  delay.acceptorAnswered("weur", instant(now - 500), instant(now));
  delay.acceptorAnswered("weur", instant(now - 900), instant(now));
  expect([recentMs(limits.log.ownDelayMs - 1), recentMs(limits.log.ownDelayMs)]).toEqual([500, 0]);
  delay.timerFired(700, instant(now));
  delay.timerFired(limits.log.probeGapMs - 1, instant(now));
  expect([recentMs(0), recentMs(limits.log.ownDelayMs)]).toEqual([700, 0]);
  delay.timerFired(limits.log.callMs, instant(now));
  expect(recentMs(0)).toBe(500);
});

it("[W1] an offer is a ping with a field in the envelope", () => {
  const text = encodePeerRequest("wnam", { type: "ping", slowMs: 560 });
  expect(JSON.parse(text)).toMatchObject({ more: { slowMs: 560 } });
  expect(decodePeerRequest(text)).toMatchObject({ body: { request: { type: "ping", slowMs: 560 } } });
});
