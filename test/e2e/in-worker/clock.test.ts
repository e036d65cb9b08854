/** A Worker keeps the clock of `synod.clock()` across its requests, in workerd with Synod inside the Worker. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { startSingle } from "../../../src/launcher/single.ts";

const source = (path: string): string => JSON.stringify(resolve(import.meta.dirname, "../../..", path));

/** `/idle` advances the clocks of the isolate, which Synod's objects share, and fires no timer. */
const worker = `
import { Synod } from ${source("src/client/index.ts")};
import gateway, { local } from ${source("workers/package.ts")};
export { Acceptor, Checker, Clock, Replica } from ${source("workers/package.ts")};

let idleMs = 0;
for (const owner of [Date, performance]) {
  const now = owner.now.bind(owner);
  owner.now = () => now() + idleMs;
}
const { process } = globalThis;
let clock;
let requests = 0;

function read() {
  const before = Date.now();
  const { status, earliest, latest } = clock.now();
  return { status, isRight: earliest <= Date.now() && before <= latest };
}

const routes = {
  async start(env, ctx, keeper) {
    // Without Node.js compatibility, the library cannot find the platform's waitUntil.
    globalThis.process = keeper === "platform" ? process : undefined;
    const binding = local(env, ctx);
    const fetch = async (url, init) => {
      await scheduler.wait(50);
      requests += 1;
      return binding.fetch(url, init);
    };
    const waitUntil = keeper === "option" ? (work) => ctx.waitUntil(work) : undefined;
    clock = await new Synod({ fetch }, { waitUntil, timeout: 120 }).clock();
  },
  idle: () => (idleMs += 2 * 3_600_000),
  read,
  // Ends while the first request for the time is under way.
  async glance() {
    read();
    await scheduler.wait(10);
  },
  wait: () => clock.waitUntilAfter(Date.UTC(2021, 0)).then(read),
  requests: () => requests,
  close: () => clock.close(),
};

export default {
  async fetch(request, env, ctx) {
    const [, name, argument] = new URL(request.url).pathname.split("/");
    if (!(name in routes)) return gateway.fetch(request, env, ctx);
    return Response.json((await routes[name](env, ctx, argument)) ?? null);
  },
};`;

const directory = mkdtempSync(join(tmpdir(), "synod-clock-"));
const entry = join(directory, "worker.js");
writeFileSync(entry, worker);
const server = await startSingle({ entry, dataDir: null, port: 0 });
afterAll(async () => {
  await server.stop();
  rmSync(directory, { recursive: true });
});

const ask = async (path: string): Promise<unknown> => (await fetch(`${server.url}/${path}`)).json();
const synchronised = { status: "synchronised", isRight: true };

async function startAndIdle(keeper: string): Promise<void> {
  await ask(`start/${keeper}`);
  expect(await ask("read")).toEqual(synchronised);
  await ask("idle");
}

it.each(["platform", "option"])("[G38] one reading renews the clock, with the waitUntil of the %s", async (keeper) => {
  await startAndIdle(keeper);
  const before = Number(await ask("requests"));
  expect(await ask("read")).toEqual({ status: "unknown", isRight: true });
  await expect.poll(async () => ask("requests")).toBeGreaterThan(before);
  await expect.poll(async () => ask("read")).toEqual(synchronised);
});

describe.each(["platform", "option", "none"])("with the waitUntil: %s", (keeper) => {
  it("[G38] concurrent requests wait for the overdue measurement", async () => {
    await startAndIdle(keeper);
    const waits = Array.from({ length: 10 }, async () => ask("wait"));
    expect(await Promise.all(waits)).toEqual(waits.map(() => synchronised));
  });

  it("[G38] a request can close the clock during another request's measurement", async () => {
    await startAndIdle(keeper);
    await ask("glance");
    expect(await ask("close")).toBeNull();
  });
});

it("[G38] a measurement that has stopped with its request is replaced", async () => {
  await startAndIdle("none");
  await ask("glance");
  await ask("idle");
  expect(await ask("wait")).toEqual(synchronised);
});
