/** Bun's limit of open requests, imitated. `test/package/platforms/runtimes.test.ts` meets the real one. */
import { beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { batchOf, events, eventText, scripted, silent, useVirtualTime, within, written } from "./scripted-server.ts";
import { spyOnWarnings } from "./warnings.ts";

useVirtualTime();
beforeEach(() => {
  vi.stubGlobal("Bun", { env: { BUN_CONFIG_MAX_HTTP_REQUESTS: "10" } });
  return () => void vi.unstubAllGlobals();
});

/** A client with these watches, whose waits and renewals get no response. */
async function crowded(watches: number) {
  const server = scripted((request, count) => {
    if (request.line.includes("/watch")) return events(eventText("ready", { next: "2", revision: 1 }))(request, count);
    if (request.line === "POST /locks/a") return { name: "a", token: 2 };
    return (request.line.startsWith("POST") ? batchOf(written) : silent)(request, count);
  });
  onTestFinished(() => server.client.close());
  for (let at = 0; at < watches; at += 1) await within(0, server.client.watch({ key: `k${at}` }).next());
  const open = (part: string): number =>
    server.requests.filter(({ line, signal }) => line.includes(part) && !signal.aborted).length;
  return { client: server.client, open, lines: () => server.lines };
}

it("[G66] watches leave room for other requests, and name the cause", async () => {
  const warnings = spyOnWarnings();
  const { client, open } = await crowded(7);
  expect([open("/watch"), await within(10, client.put("a", "1"))]).toMatchObject([6, { revision: 2 }]);
  expect(warnings()).toEqual([expect.stringContaining("Raise BUN_CONFIG_MAX_HTTP_REQUESTS")]);
});

it("[G66] a wait takes the place of a watch, which resumes when the wait has ended", async () => {
  spyOnWarnings();
  const { client, open } = await crowded(6);
  const waiting = new AbortController();
  for (const id of ["a", "b", "c", "d"]) await within(0, client.job(id, { wait: 60, signal: waiting.signal }));
  await vi.advanceTimersByTimeAsync(1_000);
  expect([open("/watch"), open("wait=")]).toEqual([4, 4]);

  waiting.abort();
  await vi.advanceTimersByTimeAsync(3_000);
  expect(open("/watch")).toBe(6);
});

it("[G66] a watch that is interrupted while it connects tries again", async () => {
  spyOnWarnings();
  const server = scripted(
    async ({ signal }) =>
      new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason as Error))),
  );
  onTestFinished(() => server.client.close());
  const first = server.client.watch({ key: "a" }).next();
  await within(0, first);
  for (let at = 0; at < 8; at += 1) await within(0, server.client.job(`q:${at}`, { wait: 60 }));
  expect([await within(1_000, first), server.requests[0]?.signal.aborted]).toEqual(["pending", true]);
});

it("[G66] waits alone leave room too", async () => {
  spyOnWarnings();
  const { client, open } = await crowded(0);
  for (let at = 0; at < 9; at += 1) await within(0, client.job(`q:${at}`, { wait: 60 }));
  expect(open("wait=")).toBe(8);
});

it.each([
  [6, 2],
  [5, 0],
])("[G66] beside %i watches, an overdue renewal interrupts %i of them", async (watches, interrupted) => {
  spyOnWarnings();
  const { client, open, lines } = await crowded(watches);
  await client.lock("a", { ttl: 30 });
  await vi.advanceTimersByTimeAsync(12_000);
  expect([lines().filter((line) => line.includes("/watch")).length, open("/watch")]).toEqual([
    watches + interrupted,
    watches,
  ]);
});
