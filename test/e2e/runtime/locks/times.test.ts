/** The owners and times of locks and elections, and the times in the history of keys. */
import { exports } from "cloudflare:workers";
import { expect, it } from "vitest";
import { Synod } from "../../../../src/client/index.ts";
import type { LockJson, LockPageJson } from "../../../../src/client/json-types.ts";
import { expectProblem, freshNamespace, get, postJson, send, until } from "../../../runtime/api.ts";

const clientOf = (ns: string): Synod =>
  new Synod(`http://synod.test${ns}`, { fetch: async (url, init) => exports.default.fetch(url, init) });

/** Waits until the clock has moved, and returns a time that is after all earlier writes. */
async function later(): Promise<number> {
  await scheduler.wait(50);
  return Date.now() - 25;
}

it("a holder counts from the release before it, and a waiter from its client's first request", async () => {
  const ns = freshNamespace();
  const shown = async (): Promise<LockJson> => (await get(`${ns}/locks/a`)).json();
  const waiting = async (count: number): Promise<LockJson> =>
    until("the waiters", async () => shown().then((lock) => (lock.waiting.length === count ? lock : null)));
  const began = await later();
  await postJson(`${ns}/locks/a`, { ttl: 600 });
  const leaving = postJson(`${ns}/locks/a`, { ttl: 600, wait: 60 });
  await waiting(1);
  const next = postJson(`${ns}/locks/a`, { ttl: 600, wait: 60 }, { "synod-waited": "3600" });
  const {
    holder,
    waiting: [second, third],
  } = await waiting(2);
  expect(holder?.since).toBeGreaterThan(began);
  expect(holder?.remaining).toBeGreaterThan(300);
  expect(holder?.remaining).toBeLessThanOrEqual(600);
  expect(second?.since).toBeGreaterThan(began);
  expect((third?.since ?? 0) + 3_600_000).toBeGreaterThan(began);
  expect((third?.since ?? 0) + 3_600_000).toBeLessThanOrEqual(Date.now());

  await send("DELETE", `${ns}/locks/a/${second?.token}`);
  await leaving;
  const released = await later();
  await send("DELETE", `${ns}/locks/a/${holder?.token}`);
  await next;
  const renewed = await later();
  await send("PUT", `${ns}/locks/a/${third?.token}`);
  const since = (await shown()).holder?.since;
  expect(since).toBeGreaterThan(released);
  expect(since).toBeLessThan(renewed);
  const { locks }: LockPageJson = await (await get(`${ns}/locks`)).json();
  expect(locks).toMatchObject([{ holder: { since } }]);
});

it("the library names its Worker as the owner, or passes any text on", async () => {
  await using synod = clientOf(freshNamespace());
  const began = await later();
  await synod.lock("a", { ttl: 600 });
  await synod.stand("default", { value: "v", ttl: 600 });
  const seat = await synod.stand("named", { value: "v", ttl: 600, owner: "Zoë & 名 +100%" });
  await seat.proclaim("w");
  expect((await synod.lockInfo("a")).holder?.owner).toMatch(/^worker:\w{6} \w{8}$/);
  expect((await synod.electionInfo("default")).leader?.owner).toMatch(/^worker:\w{6}$/);
  const { leader } = await synod.electionInfo("named");
  expect(leader).toMatchObject({ owner: "Zoë & 名 +100%", remaining: expect.any(Number) as number });
  expect(leader?.since).toBeGreaterThan(began);
});

it("the history has the time of each change", async () => {
  const ns = freshNamespace();
  await using synod = clientOf(ns);
  const began = await later();
  await synod.put("a", "1");
  const between = await later();
  await synod.delete("a");
  const times: number[] = [];
  for await (const { at = 0 } of synod.history({ key: "a" })) times.push(at);
  const all = [began, times[0] ?? 0, between, times[1] ?? 0];
  expect(all).toEqual(all.toSorted((a, b) => a - b));
  await expectProblem(await get(`${ns}/watch?times=true`, { upgrade: "websocket" }), 400, "invalid-query");
});
