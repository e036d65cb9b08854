/** The bridge's Watch service against a model of Synod: requests, events and progress. */
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { elapse, fixture } from "./client.ts";
import { b64, key, prefix, textOf } from "./model-synod.ts";

const large = (KiB: number): string => "v".repeat(KiB * 1024);

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const progress = { progress_request: {} };
const cancel = (id: string) => ({ cancel_request: { watch_id: id } });
describe("requests", () => {
  it("get their responses in order, with ids of the client or the bridge", async () => {
    const client = fixture().connect();
    client.watch({ ...key("a"), watch_id: "1" }, key("b"), { ...key("c"), watch_id: "1" }, key("d"));
    client.watch({ key: b64("b"), range_end: b64("b") }, { key: b64("b"), range_end: b64("a") });
    client.send(cancel("1"), cancel("9"), { cancel_request: {} }, {}).watch(key("e"), { ...key("f"), watch_id: "1" });
    expect(await client.lines()).toEqual([
      "1 @1 created",
      "0 @1 created",
      "-1 @1 created canceled mvcc: duplicate watch ID provided on the WatchStream",
      "2 @1 created",
      "-1 @1 created canceled mvcc: watcher range is empty",
      "-1 @1 created canceled mvcc: watcher range is empty",
      "1 @1 canceled",
      "0 @1 canceled",
      "3 @1 created",
      "1 @1 created",
    ]);
    expect(client.received[0]?.header).toEqual({ cluster_id: "7", revision: "1" });
  });

  it("end a watch at once, and the last one ends the request to Synod", async () => {
    const { synod, connect } = fixture();
    const client = connect().watch(key("a"), key("a"));
    await client.lines();
    synod.write(["a", "1"]);
    expect(await client.send(cancel("0")).lines()).toEqual(["0 @1 canceled", "1 @2 a@2"]);
    expect(await client.send(cancel("1")).lines()).toEqual(["1 @2 canceled"]);
    expect(synod.open.size).toBe(0);
  });

  it.each([0, 3])("leave no feed if they cancel a watch %i ms after asking for it", async (ms) => {
    const { synod, connect } = fixture();
    const client = connect().watch(key("a"));
    await elapse(ms);
    expect(await client.send(cancel("0")).lines()).toEqual(["0 @1 created", "0 @1 canceled"]);
    expect(synod.open.size).toBe(0);
  });

  it("can reuse the id of a cancelled watch that is refused afterwards", async () => {
    const { synod, connect } = fixture();
    synod.tokens.set("t", ["a"]);
    synod.latencyMs = () => 10;
    const client = connect("t").watch({ ...key("b"), watch_id: "1" });
    await elapse(25);
    await client
      .send(cancel("1"))
      .watch({ ...key("a"), watch_id: "1" })
      .lines();
    expect(await client.send(cancel("1")).lines()).toEqual(["1 @1 canceled"]);
  });

  it("pass on why Synod refuses a watch, unless that passes", async () => {
    const { synod, connect } = fixture();
    synod.cancelReason = "etcdserver: too many requests";
    const client = connect().watch(key("a"));
    expect(await client.lines(1_000)).toEqual([]);
    synod.cancelReason = "no";
    expect(await client.lines(1_000)).toEqual(["-1 @1 created canceled no"]);
  });

  it("leave no request and no timer when the client has left", async () => {
    const { synod, connect } = fixture();
    const client = connect().watch(key("a"));
    await elapse();
    synod.isSilent = true;
    await client.watch(key("b")).send(progress).lines();
    client.leave();
    await elapse(1_000);
    expect([synod.open.size, vi.getTimerCount(), client.error]).toEqual([0, 0, null]);
  });

  it("create at most 10,000 watches", async () => {
    const client = fixture().connect();
    const lines = await client.watch(...Array.from({ length: 10_001 }, () => key("a"))).lines(1_000);
    expect(lines.slice(-2)).toEqual([
      "9999 @1 created",
      "-1 @1 created canceled etcdserver: one stream has at most 10000 watches",
    ]);
  });

  it("[I14] are not read further while 1,000 responses wait", async () => {
    const client = fixture().connect();
    client.isReading = false;
    await client.watch(...Array.from({ length: 1_500 }, () => key("a"))).lines();
    expect(client.requestsRead).toBe(1_002);
    client.isReading = true;
    expect(await client.lines()).toHaveLength(1_499);
  });
});

describe("events", () => {
  it("[I10] begin after the creation, in the past, or in the future", async () => {
    const { synod, connect } = fixture();
    for (const value of ["1", "2"]) synod.write(["a", value]);
    const starts = ["0", "3", "5", "-1", "9223372036854775807"];
    const client = connect().watch(...starts.map((start) => ({ ...key("a"), start_revision: start })));
    expect((await client.lines()).slice(5)).toEqual(["1 @3 a@3", "3 @3 a@2 a@3"]);
    synod.write(["a", "3"]);
    expect(await client.lines()).toEqual(["0 @4 a@4", "1 @4 a@4", "3 @4 a@4"]);
    synod.write(["a", null]);
    expect(await client.lines()).toEqual(["0 @5 -a@5", "1 @5 -a@5", "2 @5 -a@5", "3 @5 -a@5"]);
  });

  it("follow the filters and prev_kv of each watch", async () => {
    const { synod, connect } = fixture();
    const client = connect().watch({ ...key("a"), filters: ["NODELETE"] });
    await client.lines();
    await client.watch({ ...key("a"), filters: ["NOPUT"], prev_kv: true }).lines();
    synod.write(["a", "1"]);
    await client.lines();
    synod.write(["a", "2"]);
    await elapse();
    synod.write(["a", null]);
    expect(await client.lines()).toEqual(["0 @3 a@3", "1 @4 -a@4"]);
    const [put, deletion] = client.received.slice(-2).map(({ events }) => events?.[0]);
    expect([textOf(put?.kv?.value), put?.prev_kv, textOf(deletion?.prev_kv?.value)]).toEqual(["2", undefined, "2"]);
  });

  it("[I11] of one revision stay in one message, unless the watch accepts fragments", async () => {
    const { synod, connect } = fixture();
    synod.eventsPerMessage = 1;
    const client = connect().watch(prefix("k"), { ...prefix("k"), fragment: true });
    await client.lines();
    synod.write(["k1", large(1_600)], ["k2", large(700)], ["k3", large(700)], ["k4", large(700)]);
    expect(await client.lines()).toEqual([
      "0 @2 k1@2 k2@2 k3@2 k4@2",
      "1 @2 fragment k1@2",
      "1 @2 fragment k2@2 k3@2",
      "1 @2 k4@2",
    ]);
  });

  it("[I11] of a revision arrive whole if the request ends between its fragments", async () => {
    const { synod, connect } = fixture();
    const client = connect().watch(prefix("k"));
    await client.lines();
    synod.eventsPerMessage = 1;
    synod.write(["k1", "1"], ["k2", "1"], ["k3", "1"]);
    await elapse(2);
    synod.cut();
    expect(await client.lines(1_000)).toEqual(["0 @2 k1@2 k2@2 k3@2"]);
  });

  it("of several revisions fill a message up to 1 MiB", async () => {
    const { synod, connect } = fixture();
    const client = connect().watch(key("a"));
    client.isReading = false;
    await client.lines();
    for (let count = 0; count < 3; count += 1) await elapse(synod.write(["a", large(400)]));
    client.isReading = true;
    expect(await client.lines()).toEqual(["0 @3 a@2 a@3", "0 @4 a@4"]);
  });

  it("[I10] below the compacted revision cancel a watch, also if the bridge still has them", async () => {
    const { synod, connect } = fixture();
    const client = connect().watch(key("a"));
    await client.lines();
    for (const value of ["1", "2"]) synod.write(["a", value]);
    await client.lines();
    synod.compacted = 3;
    client.watch({ ...key("a"), start_revision: "2" }, { ...key("a"), start_revision: "3" });
    expect((await client.lines()).slice(2)).toEqual(["1 @0 canceled compacted 3", "2 @3 a@3"]);
    expect(await client.watch({ ...key("a"), watch_id: "1" }).lines()).toEqual(["1 @3 created"]);
  });
});

describe("progress", () => {
  it("[I12] reaches the store's revision at once after writes to other keys, once for each request", async () => {
    const { synod, connect } = fixture();
    const client = connect().watch(key("a"));
    await client.lines();
    synod.write(["b", "1"]);
    synod.write();
    expect(await client.send(progress, progress).lines()).toEqual(["-1 @3", "-1 @3"]);
    expect(await connect().send(progress).lines()).toEqual(["-1 @3"]);
  });

  it("[I12] follows the events of a watch that was requested before it", async () => {
    const { synod, connect } = fixture();
    synod.eventsPerMessage = 1;
    for (const value of ["1", "2", "3"]) synod.write(["a", value]);
    const client = connect().watch({ ...key("a"), start_revision: "2" });
    expect(await client.send(progress).lines()).toEqual(["0 @4 created", "0 @2 a@2", "0 @3 a@3", "0 @4 a@4", "-1 @4"]);
  });

  it("[I12] is not behind an event that overtook its read of the revision", async () => {
    const { synod, connect } = fixture();
    const client = connect().watch(key("a"));
    await client.lines();
    const latencies = [1, 50];
    synod.latencyMs = () => latencies.shift() ?? 1;
    await client.send(progress).lines(10);
    synod.write(["a", "1"]);
    expect(await client.lines()).toEqual(["0 @2 a@2", "-1 @2"]);
  });

  it("[I12] arrives although the feeds of a stream never rest at one revision", async () => {
    const { synod, connect } = fixture();
    synod.tokens.set("t", ["a", "b"]);
    const client = connect("t").watch(key("a"), key("b"));
    await client.lines();
    synod.latencyMs = (request) => (request.synod_once === true ? 7 : 1);
    client.send(progress);
    for (let count = 0; count < 100; count += 1) await elapse(synod.write(["a", "1"]) && 1);
    expect((await client.lines(0)).filter((line) => line.startsWith("-1"))).toHaveLength(1);
  });

  it("[I12] is not behind a notification that overtook its read of the revision", async () => {
    const { synod, connect } = fixture();
    const client = connect().watch({ ...prefix("a"), filters: ["NOPUT"], progress_notify: true });
    await client.lines(9_900);
    const latencies = [1, 500];
    synod.latencyMs = () => latencies.shift() ?? 1;
    await client.send(progress).lines(10);
    synod.write(["a", "1"]);
    expect(await client.lines(1_000)).toEqual(["0 @2", "-1 @2"]);
  });

  it("waits for a replica that is behind, without a flood of requests", async () => {
    const { synod, connect } = fixture();
    const client = connect().watch(key("a"));
    await client.lines();
    synod.lag = () => 1;
    synod.write();
    expect(
      await client
        .send(progress)
        .watch({ ...key("a"), start_revision: "2" })
        .lines(1_000),
    ).toEqual(["1 @2 created"]);
    expect(synod.requests.length).toBeLessThan(15);
    synod.lag = () => 0;
    expect(await client.lines(1_000)).toEqual(["-1 @2"]);
  });

  it("is sent every 10 s to the watches with progress_notify that had no event and have begun", async () => {
    const { synod, connect } = fixture();
    const notified = { progress_notify: true };
    const client = connect().watch({ ...key("a"), ...notified }, { ...key("b"), ...notified }, key("c"));
    await client.watch({ ...key("a"), ...notified, start_revision: "4" }).lines();
    synod.write(["b", "1"]);
    expect(await client.lines(9_800)).toEqual(["1 @2 b@2"]);
    expect(await client.lines(200)).toEqual(["0 @2"]);
    expect(await client.lines(10_000)).toEqual(["0 @2", "1 @2"]);
  });
});
