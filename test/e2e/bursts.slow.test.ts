/** Bursts of large writes in workerd, where one request gives another its turn. */
import { request } from "node:http";
import { afterAll, beforeAll, expect, it } from "vitest";
import { Synod } from "../../src/client/index.ts";
import { servedSynod, type Served } from "../support/served.ts";

let synod: Served;
/** The runtime complains when a request settles another one that was ended with its client. */
const logged: string[] = [];

beforeAll(async () => {
  synod = await servedSynod({ log: (line) => logged.push(line) });
});
afterAll(async () => synod.stop());

const value = "x".repeat(256 * 1024);
const keysOf = async (client: Synod, prefix: string): Promise<readonly string[]> =>
  (await client.list(prefix)).entries.map(({ key }) => key);

it("[G40] the library's burst succeeds as a whole", async () => {
  const client = new Synod(synod.url, { timeout: 300 });
  const keys = Array.from({ length: 400 }, (_, at) => `library/${at}`);
  await Promise.all(keys.map(async (key) => client.put(key, value.slice(0, 16 * 1024))));
  expect(await keysOf(client, "library/")).toEqual(keys.toSorted());
}, 300_000);

it("[G41] a refused write of plain HTTP is not applied, and clients that hang up leave no trace", async () => {
  const hangUp = async (at: number): Promise<void> =>
    new Promise((resolve) => {
      const outgoing = request(`${synod.url}/kv/left/${at}`, { method: "PUT", agent: false });
      outgoing.on("error", () => undefined).on("close", resolve);
      outgoing.end(value, () => setTimeout(() => outgoing.destroy(), at));
    });
  const put = async (at: number) => {
    // Every second body is chunked.
    const body = at % 2 === 0 ? value : new Blob([value]).stream();
    const response = await fetch(`${synod.url}/kv/http/${at}`, { method: "PUT", body, duplex: "half" });
    const problem = response.ok ? await response.text().then(() => null) : ((await response.json()) as object);
    return { key: `http/${at}`, problem, retryAfter: response.headers.get("retry-after") };
  };
  const leaving = Promise.all(Array.from({ length: 20 }, async (_, at) => hangUp(at)));
  const answers = await Promise.all(Array.from({ length: 100 }, async (_, at) => put(at)));
  await leaving;
  const client = new Synod(synod.url, { timeout: 300 });
  await client.put("afterwards", value);
  const stored = await keysOf(client, "http/");
  expect(stored.length).toBeGreaterThan(0);
  for (const { key, problem, retryAfter } of answers) {
    if (problem === null) expect(stored).toContain(key);
    else expect([JSON.stringify(problem), retryAfter]).toEqual([expect.not.stringContaining("recover"), "1"]);
    if (problem !== null && "outcome" in problem && problem.outcome === "not-applied")
      expect(stored).not.toContain(key);
  }
  expect(logged.filter((line) => /different request context|hung/.test(line))).toEqual([]);
}, 300_000);
