/** What a gateway concludes from the events at its replicas: the order, the wait, and whom to name as late. */
import { describe, expect, it } from "vitest";
import { limits } from "../../../../../src/support/limits.ts";
import { ReplicaStates, replicaStatesOf } from "../../../../../workers/replica-client/memory/replica-states.ts";
import { contextWith, regions } from "../../../../support/gateway/context.ts";

const { unreachableMs, hedgeAgainMs } = limits.gateway;
const { slowMs, silenceMinMs, recentAnswerMs } = limits.log;

const newStates = (): ReplicaStates => new ReplicaStates({ avoidedReplicas: 0 });

/** The nearest replica was late at the time 0, and a later copy was answered first. */
function afterHang(): ReplicaStates {
  const states = newStates();
  states.late("wnam", 0);
  states.avoid("wnam", 0);
  return states;
}

function withSuspect(): ReplicaStates {
  const states = newStates();
  states.avoid("wnam", 0);
  states.suspect("wnam");
  return states;
}

describe("the order", () => {
  it("is nearest first, unless the request goes to the leader", () => {
    expect(newStates().inOrder(regions, null, 0)).toEqual(["wnam", "enam", "weur"]);
    expect(newStates().inOrder(regions, "weur", 0)).toEqual(["weur", "wnam", "enam"]);
  });

  it("[L25] has an avoided replica last, for a while", () => {
    expect(afterHang().inOrder(regions, null, unreachableMs - 1)).toEqual(["enam", "weur", "wnam"]);
    expect(afterHang().inOrder(regions, null, unreachableMs)).toEqual(regions);
  });

  it("is restored by a prompt answer, but not by a sign of life or a very slow answer", () => {
    const states = afterHang();
    states.heard("wnam", 1);
    states.callAnswered("wnam", hedgeAgainMs);
    expect(states.inOrder(regions, null, 1)).toEqual(["enam", "weur", "wnam"]);

    states.callAnswered("wnam", hedgeAgainMs - 1);
    expect(states.inOrder(regions, null, 1)).toEqual(regions);
  });

  it("keeps one replica last when another one recovers", () => {
    const states = afterHang();
    states.avoid("enam", 0);
    states.callAnswered("enam", 1);
    states.callAnswered("enam", 1);
    expect(states.inOrder(regions, null, 1)).toEqual(["enam", "weur", "wnam"]);
  });
});

describe("the wait", () => {
  it("[L25] follows the recent answers of the same replica to the same kind of request", () => {
    const states = newStates();
    states.measured("wnam", "write", 0, 400, Infinity);

    expect(states.measuredWaitMs("wnam", "write", 1)).toBe(550);
    expect(states.measuredWaitMs("wnam", "write", recentAnswerMs)).toBeNull();
    expect(states.measuredWaitMs("wnam", "read", 1)).toBeNull();
    expect(states.measuredWaitMs("enam", "write", 1)).toBeNull();
  });

  it("is the shortest one for an avoided replica, until that sends something", () => {
    const states = afterHang();
    states.measured("wnam", "write", 0, 400, Infinity);
    expect(states.measuredWaitMs("wnam", "write", unreachableMs)).toBe(silenceMinMs);

    states.heard("wnam", unreachableMs);
    expect(states.measuredWaitMs("wnam", "write", unreachableMs)).toBe(550);
  });
});

describe("a write names a replica as late", () => {
  it("[L25] if that has just been late, and is not the receiver", () => {
    expect(afterHang().justLate(regions, "enam", slowMs - 1)).toBe("wnam");
    expect(afterHang().justLate(regions, "enam", slowMs)).toBeUndefined();
    expect(afterHang().justLate(regions, "wnam", 1)).toBeUndefined();
  });

  it("[L25] only until that sends something", () => {
    const states = afterHang();
    states.heard("wnam", 1);
    expect(states.justLate(regions, "enam", 2)).toBeUndefined();
  });

  it("only while the gateway avoids some replica", () => {
    const states = afterHang();
    states.avoid("wnam", 0);
    states.callAnswered("wnam", 1);
    states.late("wnam", 1);
    expect(states.justLate(regions, "enam", 2)).toBeUndefined();
  });

  it("[L38] if that is a suspect and has not answered its probe", () => {
    const states = withSuspect();
    expect([states.nearestSuspect(regions, 1), states.justLate(regions, "enam", 1)]).toEqual(["wnam", undefined]);

    states.probeEnded("wnam", 2);
    expect([states.nearestSuspect(regions, 3), states.justLate(regions, "enam", 3)]).toEqual([undefined, "wnam"]);
  });

  it("[L38] but not if the suspect has answered", () => {
    const states = withSuspect();
    states.heard("wnam", 1);
    states.probeEnded("wnam", 2);
    expect([states.nearestSuspect(regions, 3), states.justLate(regions, "enam", 3)]).toEqual([undefined, undefined]);
  });
});

it("[L38] a replica stays a suspect for as long as it is avoided", () => {
  const states = withSuspect();
  states.avoid("wnam", 10);
  expect(states.nearestSuspect(regions, unreachableMs)).toBe("wnam");
  expect(states.nearestSuspect(regions, unreachableMs + 10)).toBeUndefined();
});

it("each namespace has its own states, and a gateway remembers a limited number of replicas", () => {
  const context = contextWith(async () => null);
  const statesIn = (namespace: number): ReplicaStates => replicaStatesOf({ ...context, namespace: `n${namespace}` });
  const fitting = Math.floor(limits.gateway.rememberedObjects / regions.length);

  statesIn(0).avoid("wnam", 0);
  expect([statesIn(0).isAvoided("wnam", 1), statesIn(1).isAvoided("wnam", 1)]).toEqual([true, false]);

  for (let namespace = 1; namespace <= fitting; namespace += 1) statesIn(namespace);
  expect(statesIn(0).isAvoided("wnam", 1)).toBe(false);
});
