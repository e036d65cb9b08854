/** Objects whose timers have stopped. As on Cloudflare, their clocks then stand still too. */
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import type { StatusJson } from "../../../src/client/json-types.ts";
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

/** The objects of a namespace that have restarted themselves, such as `replica a/wnam`. */
const restartedIn = (namespace: string): readonly string[] =>
  strict.log
    .flatMap((line) => /"(\w+) stops","event":"stopped-timers","object":"([^"]+)"/.exec(line)?.slice(1).join(" ") ?? [])
    .filter((object) => object.includes(` ${namespace}/`));

it("[W6] [W7] a replica restarts, loses no write, and is counted", async () => {
  const client = new Client(strict, "r");
  await client.write("PUT", "/kv/0", "kept");
  await strict.stopTimers("replica wnam r");

  let written = 0;
  while (restartedIn("r").length === 0) await client.write("PUT", `/kv/${(written += 1)}`, "kept");
  expect(restartedIn("r")).toEqual(["replica r/wnam"]);

  const status = async (): Promise<StatusJson> => client.ask("GET", "/status");
  await expect
    .poll(async () => (await status()).replicas.map(({ revision }) => revision))
    .toEqual([0, 1, 2].map(() => written + 2));
  const { replicas, warningDetails } = await status();
  expect(replicas.map(({ restarts }) => restarts?.count)).toEqual([1, undefined, undefined]);
  expect(warningDetails).toContainEqual(expect.objectContaining({ kind: "restart", region: "wnam" }));
  expect(await client.ask("GET", "/metrics")).toMatch(
    /synod_object_restarts_total\{.*region="wnam",object="replica"\} 1/,
  );
});

it("[W6] an acceptor restarts, and keeps its votes", async () => {
  const client = new Client(strict, "a");
  await client.ask("PUT", "/decisions/first", "kept");
  await strict.stopTimers("acceptor enam a");

  // Only a wait for a decision sets a timer in an acceptor.
  while (restartedIn("a").length === 0) await client.once("GET", "/decisions/open?wait=1");
  expect(restartedIn("a")).toEqual(["acceptor a/enam"]);
  const status = async (): Promise<StatusJson> => client.ask("GET", "/status");
  await expect
    .poll(async () => (await status()).acceptors[1])
    .toMatchObject({ identity: "enrolled", restarts: { count: 1 } });
  expect(await client.in("enam").ask("PUT", "/decisions/first", "other")).toMatchObject({ value: "kept" });
});

it("[W6] a Checker restarts, and its checks go on", async () => {
  const client = new Client(strict, "c");
  await client.ask("PUT", "/services/web/web-1", httpCheck(`${target.url}/stopped`));
  await expect.poll(async () => client.statusesOf("web")).toEqual(["passing"]);
  await strict.stopTimers("checker wnam c");

  await expect.poll(() => restartedIn("c")).toEqual(["checker c/wnam"]);
  target.failing.add("/stopped");
  await expect.poll(async () => client.statusesOf("web")).toEqual(["critical"]);
  await client.ask("DELETE", "/services/web/web-1");
});

it("[W6] a hang, pauses of the process and a wrong clock restart nothing", async () => {
  const client = new Client(strict, "healthy");
  await client.write("PUT", "/kv/a", "x");
  const end = new AbortController();
  const repeat = async (request: () => Promise<unknown>): Promise<void> => {
    while (!end.signal.aborted) await Promise.all([request(), sleep(100)]);
  };
  const traffic = [
    repeat(async () => client.once("PUT", "/kv/a", "x")),
    repeat(async () => client.once("GET", "/decisions/open?wait=1")),
    repeat(async () => client.once("GET", "/status")),
  ];

  await strict.set({ hung: ["replica wnam", "acceptor wnam"] });
  await sleep(6_000);
  await strict.set({ hung: [] });
  for (let pauses = 0; pauses < 3; pauses += 1) await strict.pause(2_500);
  await strict.set({ clockOffsetMs: { gateway: 60_000 } });
  await sleep(5_000);
  end.abort();
  await Promise.all(traffic);
  expect(restartedIn("healthy")).toEqual([]);
});
