/** How the bridge's watches share requests, what they may see, and what a slow client costs. */
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { elapse, fixture } from "./client.ts";
import { b64, key, prefix, textOf } from "./model-synod.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const denied = "etcdserver: permission denied";

describe("sharing", () => {
  it("[I15] serves 57 streams with one request, which is all that an idle bridge sends", async () => {
    const { synod, connect } = fixture();
    const clients = [];
    for (let index = 0; index < 57; index += 1) {
      clients.push(connect().watch({ ...prefix(`/registry/${index}/`), prev_kv: true, progress_notify: true }));
      await elapse(synod.write() && 20);
    }
    expect(synod.feeds.map((feed) => feed.split(" ").length)).toEqual([57]);
    const before = synod.requests.length;
    await elapse(60_000);
    expect(synod.requests.length).toBe(before);
    await clients[7]?.lines();
    synod.write(["/registry/7/a", "1"], ["/registry/8/a", "1"]);
    expect(await clients[7]?.lines()).toEqual(["0 @59 /registry/7/a@59"]);
  });

  it("[I15] answers many simultaneous requests with a few of its own", async () => {
    const { synod, connect } = fixture();
    synod.write(["a", "1"]);
    const clients = Array.from({ length: 200 }, () =>
      connect()
        .watch({ ...key("a"), start_revision: "2" })
        .send({ progress_request: {} }),
    );
    expect(await clients[199]?.lines()).toEqual(["0 @2 created", "0 @2 a@2", "-1 @2"]);
    expect(synod.requests.length).toBeLessThan(10);
  });

  it("[I10] does not cancel a quiet watch when its feed is replaced after a compaction", async () => {
    const { synod, connect } = fixture();
    const quiet = connect().watch(key("a"));
    await quiet.lines();
    for (const value of ["1", "2"]) synod.write(["b", value]);
    await elapse();
    synod.compacted = 3;
    expect(await quiet.watch(key("c")).lines(10_000)).toEqual(["1 @3 created"]);
    expect(synod.feeds).toEqual(["a.. c.."]);
  });

  it.each([
    ["a list", true, ["/config/flag.. /services/web.."]],
    [
      "a request for each range, if a list is too large for the API token",
      false,
      ["/config/flag..", "/services/web.."],
    ],
  ])("[I15] downloads only the watched keys, with %s", async (_, takesLists, feeds) => {
    const { synod, connect } = fixture();
    synod.takesLists = takesLists;
    const client = connect().watch(key("/config/flag"), key("/services/web"));
    await client.lines();
    synod.write(["/blobs/big", "1"], ["/config/other", "1"], ["/services/web", "1"]);
    expect(await client.lines()).toEqual(["1 @2 /services/web@2"]);
    expect([synod.feeds, synod.sent.map(({ kv }) => textOf(kv?.key))]).toEqual([feeds, ["/services/web"]]);
  });

  it("[I15] downloads previous values only for the ranges that ask for them", async () => {
    const { synod, connect } = fixture();
    await connect()
      .watch({ ...key("a"), prev_kv: true }, key("b"), key("c"))
      .lines();
    for (const value of ["1", "2"]) await elapse(synod.write(["a", value], ["b", value]));
    expect(synod.sent.flatMap(({ prev_kv: before }) => (before ? [textOf(before.key)] : []))).toEqual(["a"]);
  });

  it.each([true, false])(
    "[I15] stops downloading the keys of a watch that has ended (lists: %s)",
    async (takesLists) => {
      const { synod, connect } = fixture();
      synod.takesLists = takesLists;
      const client = connect().watch({ key: b64("a"), range_end: b64("c") }, key("a1"), key("b1"), key("d"));
      await client.lines();
      await client.send({ cancel_request: {} }, { cancel_request: { watch_id: "3" } }).lines(1_000);
      synod.write(["a1", "1"], ["a2", "1"], ["b1", "1"], ["d", "1"]);
      expect((await client.lines()).toSorted()).toEqual(["1 @2 a1@2", "2 @2 b1@2"]);
      expect(synod.sent).toHaveLength(2);
    },
  );

  it("[I15] creates 1,000 watches of different keys at a distant Synod with few requests", async () => {
    const { synod, connect } = fixture();
    synod.latencyMs = () => 50;
    const client = connect().watch(...Array.from({ length: 1_000 }, (_, at) => key(`k${at}`)));
    expect(await client.lines(3_000)).toHaveLength(1_000);
    expect(synod.feeds).toHaveLength(8);
    expect(synod.requests.length).toBeLessThan(30);
  });

  it("[I10] misses no event when its list becomes too large for the API token", async () => {
    const { synod, connect } = fixture();
    const client = connect().watch(key("a"), key("b"));
    await client.lines();
    Object.assign(synod, { takesLists: false }).cut();
    synod.write(["b", "1"]);
    expect(await client.lines(2_000)).toEqual(["1 @2 b@2"]);
  });
});

describe("API tokens", () => {
  it("[I13] share nothing with each other", async () => {
    const { synod, connect } = fixture();
    synod.tokens.set("t", ["a"]).set("none", []);
    await connect().watch(prefix("b")).lines();
    const client = connect("t").watch(key("b"), key("a"));
    expect(await client.lines()).toEqual([`-1 @1 created canceled ${denied}`, "1 @1 created"]);
    synod.write(["a", "1"], ["b", "1"]);
    expect(await client.lines()).toEqual(["1 @2 a@2"]);
    expect(await connect("none").watch(key("b")).lines(1_000)).toEqual([`-1 @0 created canceled ${denied}`]);
    const unknown = connect("unknown").watch(key("b"));
    expect(await unknown.lines(1_000)).toEqual([]);
    expect(unknown.error).toMatchObject({ code: 16 });
  });

  it("[I15] with rules for several prefixes get one feed, without the forbidden ranges", async () => {
    const { synod, connect } = fixture();
    synod.tokens.set("t", ["a/", "b/"]);
    await connect("t").watch(key("a/1"), key("b/1"), prefix("a/2"), key("c"), key("a/3")).lines();
    expect(synod.feeds).toEqual(["a/1.. a/2..a/3 a/3.. b/1.."]);
  });

  it("[I13] lose only the watches whose permission has ended", async () => {
    const { synod, connect } = fixture();
    synod.tokens.set("t", ["k"]);
    const client = connect("t").watch(key("ka"), key("kb"));
    await client.lines();
    synod.tokens.set("t", ["kb"]);
    synod.write(["ka", "1"], ["kb", "1"]);
    expect((await client.lines(1_000)).toSorted()).toEqual([`0 @1 canceled ${denied}`, "1 @2 kb@2"]);
    expect(synod.feeds).toEqual(["kb.."]);
    synod.tokens.set("t", []);
    synod.wake();
    expect(await client.lines(1_000)).toEqual([`1 @2 canceled ${denied}`]);
  });

  it("[I13] that are revoked end their streams, also those that do not read, and no others", async () => {
    const { synod, connect } = fixture();
    synod.tokens.set("t", ["a"]);
    const clients = [connect("t"), connect("t"), connect()].map((client) => client.watch(key("a")));
    if (clients[1]) clients[1].isReading = false;
    await elapse();
    synod.tokens.delete("t");
    synod.write(["a", "1"]);
    await elapse();
    expect(clients.map(({ error }) => error)).toMatchObject([{ code: 16 }, { code: 16 }, null]);
    expect(clients.map(({ received }) => received.length)).toEqual([1, 1, 2]);
  });
});

describe("a client that does not read", () => {
  /** Writes 12 MiB to the key `a`, while another client reads. */
  async function stalled(watches: number) {
    const { synod, connect } = fixture();
    synod.eventsPerMessage = 1;
    const [slow, fast] = [
      connect().watch(...Array.from({ length: watches }, () => key("a"))),
      connect().watch(key("a")),
    ];
    await slow.lines();
    slow.isReading = false;
    const before = synod.requests.length;
    for (let count = 0; count < 12; count += 1) await elapse(synod.write(["a", "v".repeat(1 << 20)]));
    expect([fast.received.length, synod.requests.length]).toEqual([13, before]);
    expect(await slow.lines()).toEqual(["0 @2 a@2"]);
    return { synod, slow, before };
  }

  it("[I14] delays no other, and later gets from the history what the feed has dropped", async () => {
    const { synod, slow, before } = await stalled(1);
    slow.isReading = true;
    expect(await slow.lines()).toEqual(Array.from({ length: 11 }, (_, at) => `0 @${at + 3} a@${at + 3}`));
    // The feed keeps 8 MiB and its last page.
    expect(synod.requests.length - before).toBe(3);
  });

  it("[I14] is cancelled if that history is compacted", async () => {
    const { synod, slow } = await stalled(1);
    synod.compacted = 5;
    slow.isReading = true;
    expect(await slow.lines()).toEqual(["0 @0 canceled compacted 5"]);
  });

  it("[I14] gets four pages of history read, and an API token eight at a time", async () => {
    const { synod, connect } = fixture();
    for (let count = 0; count < 30; count += 1) synod.write(["a", "1"]);
    const reads = () =>
      synod.requests.filter((one) => one.synod_once && Number(one.create_request?.start_revision) < 99);
    for (const first of [2, 12, 22]) {
      const client = connect();
      client.onMessage = ({ events }) => (client.isReading = events === undefined);
      client.watch(...Array.from({ length: 10 }, (_, at) => ({ ...key("a"), start_revision: String(first + at) })));
    }
    synod.latencyMs = () => (reads().length > 0 ? 100 : 1);
    await elapse(150);
    expect(reads()).toHaveLength(8);
    await elapse(1_000);
    expect(reads()).toHaveLength(12);
  });

  it("[I14] keeps its pages of history for at most 10 s", async () => {
    const { synod, connect } = fixture();
    for (const name of ["a", "b"]) synod.write([name, "1"]);
    const client = connect();
    client.onMessage = ({ events }) => (client.isReading = events === undefined);
    await client.watch(...["a", "b"].map((name) => ({ ...key(name), start_revision: "2" }))).lines(10_100);
    const before = synod.requests.length;
    client.isReading = true;
    expect([await client.lines(), synod.requests.length]).toEqual([["1 @3 b@3"], before + 1]);
  });

  it("[I18] gets the same buffers as other clients, which keep no other memory", async () => {
    const { synod, connect } = fixture();
    const clients = [true, false, false].map((previous) => connect().watch({ ...key("a"), prev_kv: previous }));
    for (const value of ["1", "2"]) await elapse().then(() => synod.write(["a", value]));
    await elapse();
    const [whole, plain, same] = clients.map(({ encoded }) => encoded[1]);
    expect(plain).toBe(same);
    expect([whole?.buffer.byteLength, plain?.buffer === whole?.buffer]).toEqual([whole?.length, true]);
  });

  it("[I14] leaves the feeds of all API tokens with 32 MiB together", async () => {
    const { synod, connect } = fixture();
    for (let index = 0; index < 31; index += 1) {
      synod.tokens.set(`t${index}`, ["b"]);
      connect(`t${index}`).watch(key("b"));
    }
    const slow = connect().watch(key("a"));
    slow.isReading = false;
    await slow.lines();
    for (let count = 0; count < 2; count += 1) await elapse(synod.write(["a", "v".repeat(1 << 20)]));
    const before = synod.requests.length;
    slow.isReading = true;
    await elapse();
    expect(synod.requests.length).toBe(before + 1);
  });

  it("[I14] gets no smaller share of that memory because of feeds that have ended", async () => {
    const { synod, connect } = fixture();
    for (let index = 0; index < 40; index += 1) {
      const gone = connect().watch(key("b"));
      await gone.lines();
      gone.leave();
    }
    const slow = connect().watch(key("a"));
    slow.isReading = false;
    await slow.lines();
    for (let count = 0; count < 2; count += 1) await elapse(synod.write(["a", "v".repeat(1 << 20)]));
    const before = synod.requests.length;
    slow.isReading = true;
    expect([(await slow.lines()).length, synod.requests.length]).toEqual([2, before]);
  });
});
