/** The limits of one invocation, for replicas that call each other in any order. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import type { PeerRequest } from "../../../../src/replica/messages.ts";
import { limits } from "../../../../src/support/limits.ts";
import { Invocation } from "../../../../workers/objects/replica/invocation.ts";

/** One replica. `depth` is the platform's own count. Its alarm rings only if the test says so. */
class Replica {
  depth = 2;
  received = 0;
  alarms = 0;
  readonly invocation: Invocation;
  readonly #timers: (() => void)[] = [];

  constructor() {
    this.invocation = new Invocation({
      allowed: () => ({ calls: 1000, fetches: 50 }),
      after: (_, then) => this.#timers.push(then),
      alarmNow: () => void (this.alarms += 1),
    });
  }

  call(to: Replica, type: PeerRequest["type"]): void {
    this.invocation.callPeer(type, (hops) => {
      to.depth = this.depth + 1;
      to.received += 1;
      to.invocation.beginByPeer(hops);
    });
  }

  /** A client's request, or the alarm. */
  begin(): void {
    this.depth = 2;
    this.invocation.begin();
  }

  wait(): void {
    for (const then of this.#timers.splice(0)) then();
  }
}

it("[W2] no order of calls makes a chain that leaves no room for an acceptor and a Checker", async () => {
  const types = fc.constantFrom("learn", "digest", "forward", "ping", "catch-up", "snapshot");
  const calls = fc.array(fc.tuple(fc.nat(2), fc.nat(1), types, fc.nat(30)), { minLength: 60, maxLength: 200 });
  let deepest = 0;
  await fc.assert(
    fc.property(calls, (all) => {
      const replicas = [new Replica(), new Replica(), new Replica()] as const;
      for (const [from, next, type, dice] of all) {
        const caller = replicas[from as 0];
        if (dice === 15) caller.begin();
        else caller.call(replicas[((from + 1 + next) % 3) as 0], type);
        deepest = Math.max(deepest, ...replicas.map(({ depth }) => depth));
      }
    }),
    { seed: 1 },
  );
  expect(deepest).toBe(13);
});

it("[W2] a replica loads a snapshot without any alarm, although the leader keeps offering slots", () => {
  const [leader, loading] = [new Replica(), new Replica()];
  for (let page = 0; page < 200; page += 1) {
    leader.call(loading, "digest");
    loading.call(leader, "snapshot");
  }
  expect(leader.received).toBe(200);
  expect(leader.depth).toBeLessThanOrEqual(2 + limits.log.offerHops + 1);
});

it("[W2] a call that waits leaves in the next invocation, and sets the alarm only if none has come", () => {
  const [leader, follower] = [new Replica(), new Replica()];
  for (const isQuiet of [false, true]) {
    leader.invocation.begin(limits.log.offerHops);
    leader.call(follower, "learn");
    if (isQuiet) leader.wait();
    expect([follower.received, leader.alarms]).toEqual(isQuiet ? [1, 1] : [0, 0]);
    leader.begin();
    leader.wait();
  }
  expect([follower.received, leader.alarms]).toEqual([2, 1]);
});

it("[W2] the request of a client is forwarded at once, whatever it states about its chain", () => {
  const [follower, leader] = [new Replica(), new Replica()];
  follower.invocation.begin(16);
  follower.call(leader, "forward");
  expect(leader.received).toBe(1);
});

it("[W2] pushes beyond the requests of one invocation wait for the next one", async () => {
  const replica = new Replica();
  let sent = 0;
  for (let jobs = 0; jobs < 120; jobs += 1) void replica.invocation.fetchTurn().then(() => (sent += 1));
  for (const expected of [49, 98, 120]) {
    await new Promise(setImmediate);
    expect(sent).toBe(expected);
    replica.wait();
    replica.begin();
  }
  expect(replica.alarms).toBe(2);
});

it("[W2] a replica that nobody calls sets its alarm at half of its calls, and leaves the last quarter to acceptors", () => {
  const [replica, peer] = [new Replica(), new Replica()];
  for (let calls = 1; calls <= 1000; calls += 1) {
    replica.call(peer, "snapshot");
    if (calls === 499 || calls === 500) replica.wait();
    if (calls === 499 || calls === 500) expect(replica.alarms).toBe(calls - 499);
  }
  expect(peer.received).toBe(750);
});

it("[W2] a call that the platform has refused sets the alarm", () => {
  const replica = new Replica();
  replica.invocation.refused();
  replica.wait();
  expect(replica.alarms).toBe(1);
});
