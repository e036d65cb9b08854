/** Results that the requests of one gateway share. Time is fake. */
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { limits } from "../../../../src/support/limits.ts";
import { RecentResults } from "../../../../workers/isolate/recent-results.ts";
import { contextWithTimers } from "../../../support/gateway/context.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const context = contextWithTimers(async () => null);
const after = (ms: number, result: string) => async (): Promise<string> =>
  new Promise((resolve) => void setTimeout(() => resolve(result), ms));

it("[Z32] keeps the results of names, namespaces and clusters apart", async () => {
  const results = new RecentResults<string>(5_000);
  const otherCluster = { ...context, config: { ...context.config, cluster: "other" } };
  expect(await results.get(context, "a", async () => "first")).toBe("first");
  expect(await results.get(context, "b", async () => "name")).toBe("name");
  expect(await results.get({ ...context, namespace: "other" }, "a", async () => "namespace")).toBe("namespace");
  expect(await results.get(otherCluster, "a", async () => "cluster")).toBe("cluster");
  expect(await results.get(context, "a", async () => "second")).toBe("first");
});

it("[Z32] counts the age of a result from the start of its read", async () => {
  const results = new RecentResults<string>(5_000);
  void results.get(context, "", after(4_000, "first"));
  await vi.advanceTimersByTimeAsync(4_999);
  expect(await results.get(context, "", async () => "second")).toBe("first");
  await vi.advanceTimersByTimeAsync(1);
  expect(await results.get(context, "", async () => "second")).toBe("second");
});

it("[Z32] keeps the first request alive until the others have its result, in case its client disconnects", async () => {
  const results = new RecentResults<string>(5_000);
  const kept: Promise<unknown>[] = [];
  void results.get({ ...context, afterwards: (work) => void kept.push(work) }, "", after(100, "first"));
  const onEnd = vi.fn<() => void>();
  void Promise.all(kept).then(onEnd);
  await vi.advanceTimersByTimeAsync(99);
  expect(onEnd).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  expect(onEnd).toHaveBeenCalled();
});

it("gives an error to the requests that have waited, and to no later one", async () => {
  const results = new RecentResults<string>(5_000);
  const failing = async (): Promise<string> => Promise.reject(new Error(await after(100, "failed")()));
  const outcomes = Promise.allSettled([results.get(context, "", failing), results.get(context, "", after(0, "own"))]);
  await vi.advanceTimersByTimeAsync(200);
  expect(await outcomes).toMatchObject([{ status: "rejected" }, { status: "rejected" }]);
  expect(await results.get(context, "", async () => "later")).toBe("later");
});

it("repeats a read that never ends only once for all who wait", async () => {
  const results = new RecentResults<string>(3_600_000);
  void results.get(context, "", async () => new Promise(() => undefined));
  const waiting = Promise.all(["a", "b", "c"].map(async (own) => results.get(context, "", after(100, own))));
  await vi.advanceTimersByTimeAsync(limits.gateway.sharedResultWaitMs + 200);
  expect(await waiting).toEqual(["a", "a", "a"]);
});
