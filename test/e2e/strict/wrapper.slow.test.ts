/** The strict mode does what its switches say. A small Worker (`probe.ts`) runs in place of Synod. */
import { createServer, type ServerResponse } from "node:http";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, beforeEach, expect, it } from "vitest";
import { startStrict, type Strict } from "../../support/strict/launcher.ts";
import { allOff, documented } from "../../support/strict/switches.ts";
import { served, type Served } from "../../support/served.ts";

let strict: Strict;
let target: Served;
/** The responses to `/hold` that were not sent yet. */
const held: ServerResponse[] = [];

beforeAll(async () => {
  strict = await startStrict({
    code: { probe: fileURLToPath(new URL("../../support/strict/worker/probe.ts", import.meta.url)) },
  });
  target = await served(
    createServer(({ url }, response) => {
      if (url === "/hold") held.push(response);
      else response.end("hello");
    }),
  );
});
beforeEach(async () => strict.set({ ...allOff, versions: { "*": "probe" } }));
afterAll(async () => {
  await strict.stop();
  await target.stop();
});

const ask = async <Answer>(path: string): Promise<Answer> => (await (await fetch(strict.url + path)).json()) as Answer;
const countOf = (all: readonly string[], text: string): number => all.filter((one) => one.includes(text)).length;

interface Alarms {
  readonly rung: readonly { readonly lateMs: number; readonly retryCount: number }[];
  readonly isSet: boolean;
}

it("an alarm rings late, and shows the time that was asked for", async () => {
  await strict.set({ alarmLateMs: { replica: 300 } });
  expect(await ask("/set-alarm")).toBe(true);
  await expect.poll(async () => (await ask<Alarms>("/alarms")).rung[0]?.lateMs).toBeGreaterThanOrEqual(299);
});

it("an alarm whose handler throws is given up after six retries", async () => {
  await strict.set({ alarmRetryMs: 1 });
  await ask("/set-alarm?throws");
  await expect.poll(async () => (await strict.report()).alarmsGivenUp).toContain("replica wnam probe");
  const { rung, isSet } = await ask<Alarms>("/alarms");
  expect([rung.map(({ retryCount }) => retryCount), isSet]).toEqual([[0, 1, 2, 3, 4, 5, 6], false]);
});

it("a failing alarm never reaches its handler", async () => {
  await strict.set({ alarmRetryMs: 1, failingAlarms: ["weur"] });
  await ask("/set-alarm?region=weur");
  await expect.poll(async () => (await strict.report()).alarmsGivenUp).toContain("replica weur probe");
  expect(await ask("/alarms?region=weur")).toEqual({ rung: [], isSet: false });
});

it("two objects that call each other in turn reach the limit of depth", async () => {
  await strict.set({ callDepth: 16 });
  expect(await ask("/alternate?count=7")).toBe("ok");
  await strict.evict("*");
  expect(await ask("/alternate?count=8")).toBeDefined();
  await expect.poll(async () => (await strict.report()).refused).toContain("callDepth: replica wnam probe");
  expect((await strict.report()).deepestCall).toBe(16);
});

it("an invocation has 50 fetches or connections, and a limit of calls of objects", async () => {
  await strict.set({ ...documented, objectCalls: 20 });
  const fetched = await ask<string[]>(`/fetch?count=52&url=${target.url}`);
  expect([countOf(fetched, "200 hello"), countOf(fetched, "Too many subrequests")]).toEqual([50, 2]);
  expect(countOf(await ask(`/connect?count=52&url=${target.url}`), "Too many subrequests")).toBe(2);
  expect(countOf(await ask("/calls?count=23"), "Too many API requests")).toBe(3);
});

it("the seventh connection waits for a response to one of the first six", async () => {
  await strict.set({ connections: 6 });
  const fetched = ask<string[]>(`/fetch?count=7&url=${target.url}/hold`);
  await expect.poll(() => held.length).toBe(6);
  await ask(`/fetch?count=1&url=${target.url}`);
  expect(held).toHaveLength(6);
  for (const response of held.splice(0)) response.end("late");
  await expect.poll(() => held.length).toBe(1);
  held.pop()?.end("late");
  expect(countOf(await fetched, "200 late")).toBe(7);
});

it("the clock stands still while code runs, and a late timer sees its own time", async () => {
  expect(Math.min(...(await ask<number[]>("/readings")))).toBeGreaterThanOrEqual(29);
  await strict.set({ frozenClock: true });
  expect(await ask("/readings")).toEqual([0, 5]);
});

it("the clock of a region can be wrong", async () => {
  const before = Date.now();
  await strict.set({ clockOffsetMs: { wnam: 86_400_000 } });
  expect(await ask("/now")).toBeGreaterThanOrEqual(before + 86_400_000);
});

it("work after the response is cancelled when its time is over", async () => {
  await strict.set({ waitUntilMs: 0 });
  await ask("/later?count=500");
  await expect.poll(async () => (await strict.report()).endedWaitUntil).toBe(1);
  expect(await ask("/count")).toBe(1);
  await strict.set({ waitUntilMs: 600_000 });
  await ask("/later?count=50");
  let asked = 1;
  await expect.poll(async () => (await ask<number>("/count")) - (asked += 1)).toBe(1);
});

it("an evicted object loses its memory", async () => {
  expect([await ask("/count"), await ask("/count")]).toEqual([1, 2]);
  await strict.evict("replica wnam");
  expect(await ask("/count")).toBe(1);
  const { evictions } = await strict.report();
  await strict.set({ evictEveryMs: 10 });
  await expect.poll(async () => (await strict.report()).evictions).toBeGreaterThan(evictions);
});

it("a hung object answers nothing until it continues, while the others answer", async () => {
  await strict.set({ hung: ["replica enam"] });
  let answer: unknown = null;
  const asked = ask("/count?region=enam").then((count) => (answer = count));
  expect([await ask("/count"), await ask("/count"), answer]).toEqual([1, 2, null]);
  await strict.set({ hung: [] });
  expect(await asked).toBe(1);
});

it("a Worker of the same zone answers with error 1042", async () => {
  await strict.set({ sameZone: [target.url] });
  expect(await ask(`/fetch?count=1&url=${target.url}`)).toEqual(["404 error code: 1042"]);
});

it("regions report different data centres, or those that are set", async () => {
  const places = async (): Promise<unknown[]> => [await ask("/trace?region=wnam"), await ask("/trace?region=enam")];
  expect(await places()).toEqual(["colo=WNM\n", "colo=ENM\n"]);
  await strict.set({ dataCentres: { wnam: "IAD", enam: "IAD" } });
  expect(await places()).toEqual(["colo=IAD\n", "colo=IAD\n"]);
});

it("an object keeps its code until it is evicted", async () => {
  await ask("/count");
  await strict.set({ versions: { gateway: "probe" } });
  expect(await ask("/calls?count=1")).toEqual(["ok"]);
  await strict.evict("replica");
  expect(await ask("/calls?count=1")).toEqual([expect.stringContaining('does not implement the method "count"')]);
});
