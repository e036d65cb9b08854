/** The manual's store for express-rate-limit, in real Express apps. */
import express from "express";
import { rateLimit, type Options } from "express-rate-limit";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { Synod } from "synod";
import { expect, it, onTestFinished, vi } from "vitest";
import { rateLimitStore } from "./extracted/express-rate-limit.ts";

/** An app with a client of its own. `get(401)` responds with that status, unless the limiter refuses the request. */
async function startApp(prefix: string, options: Partial<Options> = {}) {
  const synod = new Synod(process.env["SYNOD_URL"] ?? "", { timeout: 120 });
  const store = rateLimitStore(synod, prefix);
  const decrement = vi.spyOn(store, "decrement");
  const limiter = rateLimit({ limit: 3, windowMs: 3_600_000, standardHeaders: "draft-7", store, ...options });
  const app = express().use(limiter);
  app.get("/:status", (request, response) => void response.sendStatus(Number(request.params.status)));
  const server = app.listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const get = async (status = 200): Promise<Response> =>
    fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}/${status}`);
  async function inTurn(...wanted: readonly number[]): Promise<readonly number[]> {
    const statuses: number[] = [];
    for (const status of wanted) {
      statuses.push((await get(status)).status);
      for (const { value } of decrement.mock.results) await value;
    }
    return statuses;
  }
  return { get, inTurn, limiter };
}

it("two apps share one limit in a flood", async () => {
  const apps = [await startApp("flood/"), await startApp("flood/")];
  const responses = await Promise.all(apps.flatMap(({ get }) => Array.from({ length: 50 }, async () => get())));
  expect([200, 429].map((wanted) => responses.filter(({ status }) => status === wanted).length)).toEqual([3, 97]);
});

it("sends the headers, and resets a key", async () => {
  const { get, inTurn, limiter } = await startApp("headers/");
  expect((await get()).headers.get("ratelimit")).toMatch(/^limit=3, remaining=2, reset=3\d{3}$/);
  expect(await inTurn(200, 200, 200)).toEqual([200, 200, 429]);
  expect((await get()).headers.get("retry-after")).toMatch(/^3\d{3}$/);
  await Promise.resolve(limiter.resetKey("127.0.0.1"));
  expect(await inTurn(200)).toEqual([200]);
});

it.each([
  ["skipSuccessfulRequests", 200, 401],
  ["skipFailedRequests", 401, 200],
])("%s gives permits back, but none for a refused request", async (option, skipped, counted) => {
  const { inTurn } = await startApp(`${option}/`, { [option]: true });
  const allowed = [skipped, counted, skipped, skipped, counted, skipped, counted];
  expect(await inTurn(...allowed, counted, skipped, counted)).toEqual([...allowed, 429, 429, 429]);
});

it("limits a key of any length, and refuses all requests with the limit 0", async () => {
  const long = await startApp("long/", { limit: 1, keyGenerator: () => "é".repeat(5000) });
  expect(await long.inTurn(200, 200)).toEqual([200, 429]);
  const closed = await startApp("closed/", { limit: 0, validate: { limit: false } });
  expect(await closed.inTurn(200)).toEqual([429]);
});
