/**
 * Pins the rows and requests of operations, excluding gossip, so that any added cost is deliberate. Uses the counting
 * Worker of `npm run cost`.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { seededRandom } from "../../../src/support/random.ts";
import { drawSecret } from "../../../src/tokens/secrets.ts";
import { Client, inTurn, keysFrom } from "../../support/cost/client.ts";
import { startCounted, type Counted } from "../../support/cost/counted.ts";
import { called, requestsIn, rowsByTable, rowsReadIn, rowsWrittenIn, slotsIn } from "../../support/cost/counts.ts";
import { awakeMsIn, variablesHeader, type Counts } from "../../support/cost/counts.ts";

const directory = mkdtempSync(join(tmpdir(), "synod-cost-"));
let synod: Counted;
beforeAll(async () => {
  synod = await startCounted(join(directory, "data"), 600);
});
afterAll(async () => {
  await synod.single.stop();
  rmSync(directory, { recursive: true, force: true });
});

/** The amount of gossip depends on timing, so it is excluded together with the calls that it causes. */
const withoutGossip = (counts: Counts): number =>
  ["digest", "catch-up"].reduce((left, what) => left - (counts[called("replica", what)] ?? 0), requestsIn(counts));

async function led(namespace: string): Promise<Client> {
  const client = new Client(synod.url, namespace);
  await client.put("key-0");
  // Once all replicas have reported their version, the next batch records it in one row at each. That may be the second one.
  await synod.quiet();
  await client.put("key-0");
  return client;
}

describe("with three acceptors and three replicas", () => {
  it("a put writes a vote at each acceptor, the key and the batch at each replica", async () => {
    const client = await led("put");
    const counts = await synod.count(async () => inTurn(10, async (at) => client.put(`key-${at}`)), "put");
    expect(slotsIn(counts, 3)).toBe(10);
    expect(Object.fromEntries(rowsByTable(counts))).toEqual({
      "acceptor: votes insert": 30,
      "replica: entries insert": 30,
      "replica: batches insert": 30,
    });
    const told = counts[called("replica", "learn")] ?? 0;
    // Each write takes one call to the replica and three to acceptors.
    expect(withoutGossip(counts) - told).toBe(40);
    // The other two replicas learn the batches, sometimes several in one call.
    expect(told).toBeGreaterThanOrEqual(2);
    expect(told).toBeLessThanOrEqual(20);
  });

  it("[L37] a write with a wrong API token starts the six objects of a quiet `default`, and writes no row there", async () => {
    // The first namespace initializes the system namespace, which has the tokens.
    await led("before-the-stranger");
    const variables = JSON.stringify({ SYNOD_OPEN: "false", SYNOD_TOKEN: "the-root-token-of-the-counted-synod" });
    const unknownSecret = drawSecret(seededRandom(1), "0123456789ab", "synod");
    const headers = { [variablesHeader]: variables, authorization: `Bearer ${unknownSecret}` };
    const counts = await synod.count(async () => {
      expect((await fetch(`${synod.url}/kv/a`, { method: "PUT", headers })).status).toBe(401);
    });
    expect(counts).toMatchObject({ [called("acceptor", "start")]: 3, [called("replica", "start")]: 3 });
    // The lookup of the token is one linearizable read there, which two or three acceptors count.
    expect([2, 3]).toContain(rowsWrittenIn(counts));
    expect(Object.keys(Object.fromEntries(rowsByTable(counts)))).toEqual(["acceptor: acceptor update"]);
  });

  it("puts in batches of 100 write under 3.2 rows each, and make under 0.1 requests", async () => {
    const client = await led("batches");
    const counts = await synod.count(async () => inTurn(10, async () => client.batch(keysFrom(0, 100))), "batches");
    expect(rowsWrittenIn(counts)).toBe(10 * 306);
    expect(requestsIn(counts) / 1_000).toBeLessThan(0.1);
  });

  it("[X7] an idempotency key adds two rows to a batch in each region, and new keys need no read rows", async () => {
    const client = await led("keyed-batches");
    const send = async (at: number): Promise<void> => {
      const operations = keysFrom(at * 100, 100).map((key) => ({ put: { key, value: "x" } }));
      await client.ask("POST", "/batch", { operations }, { "idempotency-key": `batch-${at}` });
    };
    // The first batch creates the table of groups.
    await synod.count(async () => send(10), "keyed-batches");
    const counts = await synod.count(async () => inTurn(10, send), "keyed-batches");
    expect(rowsWrittenIn(counts)).toBe(10 * 312);
    expect(rowsReadIn(counts)).toBeLessThan(10 * 100);
  });

  it("a linearizable read is counted by the nearest majority, other reads write nothing and ask one object", async () => {
    const client = await led("reads");
    await client.batch(keysFrom(0, 11));
    const linearizable = await synod.count(async () => inTurn(10, async () => client.get("key-0")));
    const rows = rowsWrittenIn(linearizable);
    expect(awakeMsIn(linearizable)).toBeGreaterThan(0);
    // A barrier sometimes asks all three acceptors, to measure their latency.
    expect([20, 21]).toContain(rows);
    expect(withoutGossip(linearizable)).toBe(rows + 10);
    const local = await synod.count(async () =>
      inTurn(10, async (at) => client.get(`key-${at + 1}`, "?consistency=local")),
    );
    expect([rowsWrittenIn(local), requestsIn(local)]).toEqual([0, 10]);
  });

  it("without clients: no request, no row, no alarm, no timer", async () => {
    const client = await led("idle");
    const counts = await synod.count(async () => synod.quiet());
    expect([requestsIn(counts), rowsWrittenIn(counts), rowsReadIn(counts)]).toEqual([0, 0, 0]);
    // Without timers, alarms or requests, nothing can run later.
    expect((await synod.reading()).timers).toBe(0);
    for (const { alarmAt } of await synod.weigh(client.namespace)) expect(alarmAt).toBe(null);
  });
});

it("a scrape initializes no namespace, writes no row, and makes three calls for all queues", async () => {
  // The first namespace initializes the system namespace, which each scrape looks at.
  await led("before-the-scrape");
  const unused = await synod.count(async () => new Client(synod.url, "unused").ask("GET", "/metrics"));
  expect([requestsIn(unused), rowsWrittenIn(unused)]).toEqual([33, 0]);
  expect(await new Client(synod.url, "unused").ask("GET", "/metrics")).toContain(
    'synod_initialized{namespace="unused"} 0',
  );
  const client = await led("scraped");
  await inTurn(5, async (at) => client.ask("POST", `/queues/q-${at}/jobs`, { data: at }));
  // J81: a moment after several adds, a follower asks the acceptors whether it has missed one.
  await expect.poll(async () => (await synod.reading()).timers).toBe(0);
  const counts = await synod.count(async () => client.ask("GET", "/metrics"), "scraped");
  expect(rowsWrittenIn(counts)).toBe(0);
  // G65: each replica asks the three acceptors, unless it has passed that test in the last 10 s.
  expect(withoutGossip(counts)).toBeOneOf([26, 29, 32, 35]);
});

it("[Z33] a warm scrape by root with 500 API tokens reads at most 100 rows", { timeout: 900_000 }, async () => {
  const own = await startCounted(mkdtempSync(join(directory, "tokens-")), 600);
  onTestFinished(async () => own.single.stop());
  const client = new Client(own.url, "default");
  await client.put("key");
  const rules = [{ ns: "default", on: "keys", may: ["read"] }];
  await inTurn(500, async (at) => client.ask("POST", "/tokens", { name: `t-${at}`, rules }));
  const scrape = async (): Promise<number> => rowsReadIn(await own.count(async () => client.ask("GET", "/metrics")));
  const rowsRead = { first: await scrape(), warm: await scrape() };
  console.log(rowsRead);
  expect(rowsRead.first).toBeGreaterThan(500);
  expect(rowsRead.warm).toBeLessThanOrEqual(100);
});

it.each([
  { ns: "default", calls: 37, rowsRead: 360 },
  { ns: "*", calls: 45, rowsRead: 490 },
])("a poll of /monitor for $ns that starts all objects has a bounded cost", async (usual) => {
  const dataDir = mkdtempSync(join(directory, "monitor-"));
  let own = await startCounted(dataDir, 600);
  onTestFinished(async () => own.single.stop());
  const client = (): Client => new Client(own.url, "default");
  await client().put("key");
  const rules = [{ ns: usual.ns, on: "store", may: ["read"] }];
  const { secret } = JSON.parse(await client().ask("POST", "/tokens", { name: "uptime", rules })) as { secret: string };
  const poll = async () => client().ask("GET", "/monitor", undefined, { authorization: `Bearer ${secret}` });
  await own.count(poll);
  await own.single.stop();
  own = await startCounted(dataDir, 600);
  const counts = await own.count(poll);
  console.log({ calls: requestsIn(counts), rowsRead: rowsReadIn(counts), rowsWritten: rowsWrittenIn(counts) });
  // A slow start adds a second look, or the copy of a call.
  expect(requestsIn(counts)).toBeLessThan(1.6 * usual.calls);
  expect(rowsReadIn(counts)).toBeLessThan(2 * usual.rowsRead);
});
