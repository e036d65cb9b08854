/** The manual's recipes for Workers, with visitors who leave and a region that hangs. The slow file waits for their timers. */
import { stripTypeScriptTypes } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it } from "vitest";
import { leaderOf, programOf, regions, startCandidates, useRecipeSite } from "./recipe-site.ts";

const running = useRecipeSite();
const patience = { timeout: 30_000 };

it("[G74] flags: a crowd at a new isolate shares the read of a visitor who has left", async () => {
  const { site } = running();
  const reads = async (): Promise<number> => (await site.visit("/flag-reads")) as number;
  for (const region of regions) await site.visit(`/hang/${region}`);
  const began = performance.now();
  const { leave } = await site.request("/theme");
  await expect.poll(reads, patience).toBeGreaterThan(0);
  const crowd = await Promise.all(Array.from({ length: 30 }, async () => site.request("/theme")));
  leave();
  for (const region of ["wnam", "enam"]) await site.visit(`/resume/${region}`);

  expect(new Set(await Promise.all(crowd.map(async ({ status }) => status)))).toEqual(new Set([200]));
  await expect.poll(async () => site.visit("/theme"), patience).toEqual({ dark: true });
  // On a slow machine, each second adds a fallback or another refresh.
  const atFirst = await reads();
  expect(atFirst).toBeLessThanOrEqual(1 + Math.floor((performance.now() - began) / 1000));

  for (const region of regions) await site.visit(`/hang/${region}`);
  for (let count = 0; count < 20; count += 1) expect(await site.visit("/theme")).toEqual({ dark: true });
  expect(await reads()).toBe(atFirst);
});

it("seats: a crowd fills each server exactly, although players reload and a region hangs", async () => {
  const { site, synod } = running();
  const ports = [7001, 7002, 7003];
  for (const port of ports)
    await synod.register("game", {
      instance: `game-${port}`,
      address: "127.0.0.1",
      port,
      ttl: 120,
      meta: { seats: "4" },
    });
  const { round } = (await site.visit("/rounds")) as { round: string };
  const open = await synod.get(`rounds/${round}/open`);
  const path = (player: number): string => `/rounds/${round}/players/${player}`;
  const join = async (player: number): Promise<Response> => fetch(site.url + path(player), { method: "POST" });
  const players = Array.from({ length: 12 }, (_, player) => player);

  await site.visit("/hang/weur");
  const reload = async (player: number): Promise<unknown> => {
    const { leave } = await site.request(path(player));
    await sleep(player * 25);
    leave();
    return site.visit(path(player));
  };
  const seats = (await Promise.all(players.map(reload))) as { port: number; startsAt: number }[];

  expect(ports.map((port) => seats.filter((seat) => seat.port === port).length)).toEqual([4, 4, 4]);
  expect(new Set(seats.map(({ startsAt }) => startsAt))).toEqual(new Set([open?.expires]));
  expect((await join(12)).status).toBe(503);
  await synod.delete(`rounds/${round}/open`);
  expect((await join(12)).status).toBe(403);
  expect(await (await join(11)).json()).toEqual(seats[11]);
});

it("start: each device begins at the instant of its estimate, and not while its time is unknown", async () => {
  const code = stripTypeScriptTypes(programOf("examples/game-round.md", "untilStart")).replace("export", "return");
  type UntilStart = (clock: object, startsAt: number) => Promise<void>;
  // oxlint-disable-next-line typescript/no-implied-eval -- runs the page's function with a timer in virtual time
  const withTimer = new Function("setTimeout", code.replace(/return\s+async/, "return async")) as (
    timer: unknown,
  ) => UntilStart;

  const startOf = async (radiusMs: number, knownFrom: number): Promise<number> => {
    let time = 0;
    const now = (): object =>
      time < knownFrom
        ? { status: "unknown", estimate: 1e15 }
        : { status: "synchronised", estimate: time, earliest: time - radiusMs, latest: time + radiusMs };
    await withTimer((run: () => void, ms: number) => ((time += ms), run()))({ now }, 7_250);
    return time;
  };
  expect([await startOf(40, 0), await startOf(260, 0), await startOf(40, 3_000)]).toEqual([7_250, 7_250, 7_250]);
});

it("leader: one object works, and a former leader writes nothing, also while a region hangs", async () => {
  const { site, synod } = running();
  const worker = async (): Promise<string | undefined> => (await synod.get("poller/last"))?.text();
  const ring = async (name: string): Promise<unknown> => site.visit(`/candidate/${name}/start`);
  const hasRung = async (name: string): Promise<boolean> =>
    Number(await site.visit(`/candidate/${name}/nextAlarm`)) > Date.now();

  await startCandidates(site);
  await expect.poll(worker, patience).toBeDefined();
  for (const name of regions) await expect.poll(async () => hasRung(name), patience).toBe(true);
  const first = (await leaderOf(synod)) ?? "";
  const second = regions.find((name) => name !== first) ?? "";
  expect(await worker()).toBe(first);
  expect((await synod.electionInfo("poller")).waiting).toEqual([]);

  await site.visit("/hang/wnam");
  await synod.breakElection("poller");
  await ring(second);
  await expect.poll(worker, patience).not.toBe(first);
  const successor = await worker();
  // An alarm begins only when the one before it has ended.
  for (let count = 0; count < 2; count += 1) {
    await ring(first);
    await expect.poll(async () => hasRung(first), patience).toBe(true);
  }
  expect([await leaderOf(synod), await worker()]).toEqual([successor, successor]);

  // The former leader stands again. On a slow machine, another object's alarm can come first.
  const vacateForFirst = async (): Promise<string | undefined> => {
    if (((await leaderOf(synod)) ?? first) !== first) await synod.breakElection("poller");
    await ring(first);
    return worker();
  };
  await expect.poll(vacateForFirst, { ...patience, interval: 250 }).toBe(first);
});
