/** The parts of the gateway's memory that features declare for themselves. */
import { expect, it } from "vitest";
import { limits } from "../../../../src/support/limits.ts";
import { memoryPart } from "../../../../workers/context.ts";
import { decisionCacheOf } from "../../../../workers/features/decisions/reading/decision-cache.ts";
import { Memory } from "../../../../workers/isolate/memory.ts";

it("a part is created once for each memory, and again after the reset of `synod/testing`", () => {
  const partOf = memoryPart(() => ({}));
  const memory = new Memory();
  const first = partOf({ memory });
  expect(partOf({ memory })).toBe(first);
  expect(partOf({ memory: new Memory() })).not.toBe(first);

  Object.assign(memory, new Memory());
  expect(partOf({ memory })).not.toBe(first);
});

it("[L45] the cache of decisions has a limit, and gives way to the buffers of its budget", () => {
  const memory = new Memory();
  const { cachedDecisionBytes } = limits.gateway;
  const scope = { config: { cluster: "c" }, namespace: "n" };
  const proposal = { id: "p", value: new Uint8Array() };
  const decided = { proposal, ballot: { round: 1, proposer: "wnam" }, acceptors: [] };
  const cache = decisionCacheOf({ memory });
  for (let id = 0; id < 128; id += 1) cache.set(scope, String(id), decided, cachedDecisionBytes / 64);
  expect([cache.size, memory.budget.cachedBytes]).toEqual([64, cachedDecisionBytes]);

  memory.budget.gateway.hold("bodies", limits.memory.isolateBufferBytes);
  expect(cache.size).toBeLessThan(64);
});
