/** Tests when the handlers of jobs may begin. */
import { setImmediate } from "node:timers/promises";
import { expect, it } from "vitest";
import type { PushedJob } from "../../../../workers/features/jobs/push.ts";
import { HandlerCaller, type HandlerParts } from "../../../../workers/objects/replica/jobs/handler-caller.ts";
import type { LeaseRenewer } from "../../../../workers/objects/replica/jobs/lease-renewer.ts";
import type { PushPlatform } from "../../../../workers/objects/replica/jobs/push-platform.ts";
import { Turns } from "../../../../workers/objects/replica/jobs/turns.ts";

it("[J80] handlers that have waited for a renewal still begin in separate events", async () => {
  const [timers, begun] = [[] as (() => void)[], [] as string[]];
  const after = (_ms: number, then: () => void): void => void timers.push(then);
  const fireTimer = async (): Promise<void> => {
    await setImmediate();
    timers.shift()?.();
    await setImmediate();
  };
  const deliver = async (_source: unknown, { job, begin }: PushedJob) => {
    if (await begin?.()) begun.push(job);
    return { type: "released" };
  };
  const parts = { rpc: { deliver }, queues: { sourceOf: () => ({}) }, sent: { add: async () => true } };
  const renewal = Promise.withResolvers<void>();
  const caller = new HandlerCaller(parts as unknown as HandlerParts, new Turns({ after } as unknown as PushPlatform), {
    periodicRenewal: renewal.promise,
  } as LeaseRenewer);

  const { signal } = new AbortController();
  for (const job of ["a", "b"]) void caller.call({ queue: "q", job, record: { token: 1 } } as PushedJob, signal);
  await fireTimer();
  await fireTimer();
  expect(begun).toEqual([]);

  renewal.resolve();
  await setImmediate();
  expect(begun).toEqual(["a"]);
  await fireTimer();
  expect(begun).toEqual(["a", "b"]);
});
