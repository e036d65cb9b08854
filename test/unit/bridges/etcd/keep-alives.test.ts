/** How the bridge combines and repeats keep-alives, on virtual time. */
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { failing, RpcError } from "../../../../src/bridges/etcd/errors.ts";
import { KeepAlives } from "../../../../src/bridges/etcd/keep-alives.ts";
import type { LeaseResponse } from "../../../../src/bridges/etcd/messages.ts";
import type { StreamOptions, UpstreamStream } from "../../../../src/bridges/etcd/upstream.ts";
import { ClientStream } from "./client-stream.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());
const pass = async (ms: number): Promise<unknown> => vi.advanceTimersByTimeAsync(ms);
const sleep = async (ms: number): Promise<void> => new Promise((resolve) => void setTimeout(resolve, ms));

/** @param renew may wait or throw. With `end`, the response ends before this lease. */
function bridge(renew: (id: string, position: number, renewsNow: boolean) => Promise<unknown> = async () => undefined) {
  const requests: { readonly ids: readonly string[]; readonly token: string | undefined }[] = [];
  async function* responses(ids: readonly string[], renewsNow: boolean): AsyncGenerator<LeaseResponse> {
    for (const [position, ID] of ids.entries()) {
      if ((await renew(ID, position, renewsNow)) === "end") return;
      yield { ID, TTL: "5" };
    }
  }
  const keepAlives = new KeepAlives({
    stream<T>(_: string, messages: object, { token, renewsNow = false }: StreamOptions): UpstreamStream<T> {
      const ids = (messages as readonly { readonly ID: string }[]).map(({ ID }) => ID);
      requests.push({ ids, token });
      return { responses: responses(ids, renewsNow) as AsyncIterable<T> };
    },
    closeIdleConnections: () => undefined,
  });
  const open = (ids: readonly (number | string)[], token?: string) =>
    new ClientStream<{ ID?: string }, LeaseResponse>(async (stream) => keepAlives.serve(stream), token).write(
      ...ids.map((id) => ({ ID: String(id) })),
    );
  return { requests, open };
}

const idsOf = ({ received }: { readonly received: readonly LeaseResponse[] }): string =>
  received.map(({ ID }) => ID).join();
const upTo = (count: number): readonly number[] => Array.from({ length: count }, (_, at) => at + 1);

it("[I5] 1,001 streams share three requests, and each gets its own response", async () => {
  const { requests, open } = bridge();
  const streams = upTo(1001).map((id) => open([id]));
  await pass(1);
  expect(requests.map(({ ids }) => ids.length)).toEqual([500, 500, 1]);
  expect(streams.map(idsOf).join()).toBe(upTo(1001).join());
});

it("sends a keep-alive at once, those behind a request within 100 ms, each lease once, and then rests", async () => {
  const { requests, open } = bridge(async (id) => (id === "1" ? sleep(500) : undefined));
  const first = open([1]);
  await pass(1);
  first.write({ ID: "2" }, {}, { ID: "2" });
  const second = open([2]);
  await pass(98);
  expect(requests).toHaveLength(1);
  await pass(3);
  expect(requests.map(({ ids }) => ids)).toEqual([["1"], ["2", "0"]]);
  await pass(600);
  expect([idsOf(first), idsOf(second), vi.getTimerCount()]).toEqual(["1,2,0,2", "2", 0]);
  first.write({ ID: "3" }).requests.end();
  await pass(1);
  expect([idsOf(first), first.status]).toEqual(["1,2,0,2,3", "ok"]);
});

it.each([
  ["one stream", true],
  ["a stream for each", false],
])("[I20] does not delay a loop that renews 150 leases in turn with %s", async (_, keepsStream) => {
  // Synod is 40 ms away and lets renewals wait. Another client's request is always under way.
  const { open } = bridge(async (id, _position, renewsNow) => sleep(id === "0" ? 9_000 : renewsNow ? 40 : 1_000));
  open([0]);
  await pass(1);
  const startedAt = Date.now();
  const kept = open([]);
  for (const id of upTo(150)) {
    const stream = keepsStream ? kept : open([]);
    stream.connection = kept.connection;
    const before = stream.received.length;
    stream.write({ ID: String(id) });
    while (stream.received.length === before) await vi.advanceTimersToNextTimerAsync();
  }
  expect(Date.now() - startedAt).toBeLessThan(1_200 + 150 * 42);
});

it("lets the renewals of clients wait that renew by a timer", async () => {
  const urgent: boolean[] = [];
  const { open } = bridge(async (_id, _position, renewsNow) => urgent.push(renewsNow));
  const streams = upTo(3).map((id) => open([id]));
  await pass(3_000);
  for (const stream of streams) await pass(stream.write({ ID: "1" }) && 10);
  expect(urgent).toEqual(Array.from({ length: 6 }, () => false));
});

it("[I20] lets the renewals of many clients wait that open a stream for each", async () => {
  const urgent: boolean[] = [];
  const { open } = bridge(async (_id, _position, renewsNow) => urgent.push(renewsNow));
  for (const id of upTo(6)) await pass(open([id]) && 10);
  expect(urgent).toEqual(Array.from({ length: 6 }, () => false));
});

it("[I3] never sends a keep-alive with another client's API token", async () => {
  const { requests, open } = bridge();
  for (const [id, token] of ["a", "b", undefined, "a"].entries()) open([id], token);
  await pass(1);
  expect(requests).toEqual([
    { ids: ["0", "3"], token: "a" },
    { ids: ["1"], token: "b" },
    { ids: ["2"], token: undefined },
  ]);
});

it("[I5] keeps the order on a stream when a later request is faster, and holds up no other stream", async () => {
  const { open } = bridge(async (id) => sleep(id === "1" ? 1000 : 0));
  const stream = open([1]);
  await pass(50);
  stream.write({ ID: "2" });
  const other = open([3]);
  await pass(200);
  expect([idsOf(stream), idsOf(other)]).toEqual(["", "3"]);
  await pass(1000);
  expect(idsOf(stream)).toBe("1,2");
});

it("has at most 32 requests under way", async () => {
  const { requests, open } = bridge(async () => sleep(9000));
  for (const id of upTo(40)) {
    open([id]);
    await pass(100);
  }
  expect(requests).toHaveLength(32);
});

it("sends the rest again when Synod ends its response early", async () => {
  const { requests, open } = bridge(async (_, position) => (position === 2 ? "end" : undefined));
  const stream = open(upTo(5));
  await pass(300);
  expect(requests.map(({ ids }) => ids.join())).toEqual(["1,2,3,4,5", "3,4,5", "5"]);
  expect(idsOf(stream)).toBe("1,2,3,4,5");
});

it("[I5] outlasts an outage with two requests a second, but not for a client that has gone", async () => {
  let isDown = true;
  const { requests, open } = bridge(async () => (isDown ? Promise.reject(failing.timedOut()) : undefined));
  const [stays, goes] = [open([1, 2]), open([3])];
  await pass(28_900);
  expect(requests.length).toBeLessThanOrEqual(58);
  goes.cancel();
  isDown = false;
  await pass(600);
  expect([idsOf(stays), stays.status, requests.at(-1)?.ids]).toEqual(["1,2", null, ["1", "2"]]);
});

it("[I7] fails a stream after 30 s of outage", async () => {
  const stream = bridge(async () => Promise.reject(failing.tooManyRequests())).open([1]);
  await pass(30_200);
  expect(stream.status).toBe("etcdserver: request timed out");
});

it.each([
  [7, ["1", "", "3"], [null, "refused", null]],
  [16, ["1", "", ""], [null, "refused", "refused"]],
])("passes the error %i to the streams that it is about", async (code, ids, statuses) => {
  const { open } = bridge(async (id) => (id === "2" ? Promise.reject(new RpcError(code, "refused")) : undefined));
  const streams = upTo(3).map((id) => open([id]));
  await pass(200);
  expect([streams.map(idsOf), streams.map(({ status }) => status)]).toEqual([ids, statuses]);
});

it("[I7] stops reading from a client that does not read, and goes on when it does", async () => {
  const { requests, open } = bridge();
  const stream = open(upTo(3000));
  const read = stream.stopReading();
  await pass(1000);
  expect([requests.flatMap(({ ids }) => ids).length, stream.received.length]).toEqual([1024, 1]);
  read();
  await pass(1000);
  expect(idsOf(stream)).toBe(upTo(3000).join());
});
