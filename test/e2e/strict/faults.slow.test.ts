/** Synod under single faults of the platform, within its documented limits. */
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { startStrict, type Strict } from "../../support/strict/launcher.ts";
import { allOff, documented } from "../../support/strict/switches.ts";
import { Client, httpCheck, startTarget, type Target } from "./client.ts";

let strict: Strict;
let target: Target;

beforeAll(async () => {
  [strict, target] = await Promise.all([startStrict({ switches: documented }), startTarget()]);
});
afterEach(async () => strict.set({ ...allOff, ...documented }));
afterAll(async () => {
  await strict.stop();
  await target.stop();
});

it("writes continue while both other replicas hang and their acceptors answer", async () => {
  const client = new Client(strict, "hung");
  await client.write("PUT", "/kv/first", "x");
  await expect
    .poll(async () => client.ask("GET", "/status"))
    .toMatchObject({ replicas: [{ lag: 0 }, { lag: 0 }, { lag: 0 }] });
  await strict.set({ hung: ["replica enam", "replica weur"] });
  const value = "x".repeat(400_000);
  // The calls to the replicas count as late only after their timeout, and are repeated after a pause.
  for (let puts = 0; puts < 30; puts += 1) await Promise.all([client.write("PUT", "/kv/large", value), sleep(400)]);
  expect(await client.ask("GET", "/kv/large")).toBe(value);
});

it("a Worker of the same zone is named as the cause, and no job dies of it", async () => {
  const client = new Client(strict, "zone");
  const cure = /error 1042.*global_fetch_strictly_public/;
  await client.ask("PUT", "/queues/before", { push: { url: target.url } });
  await strict.set({ sameZone: [target.url] });

  const refused = await client.once<{ detail: string }>("PUT", "/queues/after", { push: { url: target.url } });
  expect([refused.status, refused.body.detail]).toEqual([400, expect.stringMatching(cure)]);
  const { id } = await client.write<{ id: string }>("POST", "/queues/before/jobs", { data: 1 });
  await expect.poll(async () => JSON.stringify(await client.job(id))).toMatch(cure);
  await client.ask("PUT", "/services/web/web-1", httpCheck(target.url));
  await expect.poll(async () => (await client.checksOf("web"))[0]?.output).toMatch(cure);

  await strict.set({ sameZone: [] });
  await expect.poll(async () => client.job(id)).toMatchObject({ state: "done" });
  await client.ask("DELETE", "/services/web/web-1");
});

it("[K2] the entry of a failed request is removed after an outage that outlasts waitUntil", async () => {
  const client = new Client(strict, "clean-up");
  await client.ask("POST", "/v3/lease/grant", { ID: "17", TTL: "600" });
  const { endedWaitUntil } = await strict.report();
  await strict.set({ waitUntilMs: 100, hung: ["acceptor"] });
  // The status is already sent, so the gateway aborts the response.
  await expect(client.once("POST", "/v3/lock/lock", { name: btoa("l"), lease: "17" })).rejects.toThrow("terminated");
  await expect.poll(async () => (await strict.report()).endedWaitUntil).toBeGreaterThan(endedWaitUntil);
  await strict.set({ ...documented, hung: [] });
  // The acceptors now vote for the entry. Its creation and its removal are one revision each.
  await expect.poll(async () => client.ask("GET", "/kv?prefix=l/")).toMatchObject({ keys: [], revision: 3 });
});

it("a call that the platform refuses is logged", async () => {
  await strict.set({ callDepth: 1 });
  expect((await new Client(strict, "refused").once("GET", "/kv/a")).status).toBe(503);
  await expect.poll(() => strict.log.join("\n")).toContain('"the platform refused a call","limit":"call depth"');
});

it("[W2] a replica restarts itself if an alarm does not end its chain of calls", async () => {
  const client = new Client(strict, "stuck");
  await client.write("PUT", "/kv/a", "before");
  await strict.stick("replica stuck");
  await client.write("PUT", "/kv/a", "after");
  expect(strict.log.join("\n")).toContain('"replica stops","event":"stuck-chain"');
});

it("[W2] a Checker restarts itself if an alarm does not end its chain of calls", async () => {
  const client = new Client(strict, "stuck-checks");
  await client.ask("PUT", "/services/web/web-1", httpCheck(`${target.url}/stuck`));
  await expect.poll(async () => client.statusesOf("web")).toEqual(["passing"]);
  await strict.stick("checker stuck-checks");
  target.failing.add("/stuck");
  await expect.poll(() => strict.log.join("\n")).toContain('"checker stops","event":"stuck-chain"');
  await expect.poll(async () => client.statusesOf("web")).toEqual(["critical"]);
  await client.ask("DELETE", "/services/web/web-1");
});
