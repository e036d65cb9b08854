/** Bun's limit of open requests, imitated. `test/platforms/runtimes.test.ts` meets the real one. */
import { beforeEach, expect, it, vi } from "vitest";
import { batchOf, events, eventText, scripted, silent, useVirtualTime, within, written } from "./scripted-server.ts";
import { spyOnWarnings } from "./warnings.ts";

useVirtualTime();
beforeEach(() => {
  vi.stubGlobal("Bun", { env: { BUN_CONFIG_MAX_HTTP_REQUESTS: "10" } });
  return () => void vi.unstubAllGlobals();
});

it("[G66] watches and waits leave room for other requests, name the cause, and start when room is free", async () => {
  const warnings = spyOnWarnings();
  const server = scripted((request, count) => {
    if (request.line.includes("/watch")) return events(eventText("ready", { next: "1" }))(request, count);
    return (request.line.includes("wait=") ? silent : batchOf(written))(request, count);
  });
  const sent = (part: string): number => server.lines.filter((line) => line.includes(part)).length;
  const stops = Array.from({ length: 7 }, () => new AbortController());
  for (const { signal } of stops) await within(0, server.client.watch({ key: "a" }, { signal }).next());
  const waiting = new AbortController();
  for (const id of ["a", "b", "c"]) await within(0, server.client.job(id, { wait: 60, signal: waiting.signal }));

  expect([sent("/watch"), sent("wait=")]).toEqual([6, 2]);
  expect(await within(10, server.client.put("a", "1"))).toMatchObject({ revision: 2 });
  expect(warnings()).toEqual([
    expect.stringMatching(/a watch is delayed.*BUN_CONFIG_MAX_HTTP_REQUESTS/),
    expect.stringMatching(/a wait is delayed.*BUN_CONFIG_MAX_HTTP_REQUESTS/),
  ]);

  waiting.abort();
  stops[0]?.abort();
  await vi.advanceTimersByTimeAsync(3_000);
  expect(sent("/watch")).toBe(7);
  server.client.close();
  for (const stop of stops) stop.abort();
});
