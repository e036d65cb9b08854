/** The fault of workerd against which W5 and W6 protect, without Synod. See docs/internals/platform.md. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { convertV4MiniflareOptions, Miniflare } from "miniflare";
import { afterAll, beforeAll, expect, it } from "vitest";
import { compatibilityDate } from "../../../src/launcher/bundle.ts";

let miniflare: Miniflare;

beforeAll(() => {
  miniflare = new Miniflare({
    ...convertV4MiniflareOptions({
      modules: true,
      script: readFileSync(join(import.meta.dirname, "worker.js"), "utf8"),
      compatibilityDate: compatibilityDate(),
      durableObjects: { SLEEPER: { className: "Sleeper", useSQLite: true } },
      host: "127.0.0.1",
      port: 0,
      cf: false,
    }),
    handleStructuredLogs: () => undefined,
    telemetry: { enabled: false },
  });
});
afterAll(async () => miniflare.dispose());

/** @returns how many of the object's two timers have fired. */
async function firedTimers(query: string): Promise<unknown> {
  const { origin } = await miniflare.ready;
  await (await fetch(`${origin}/start?${query}`)).text();
  await sleep(300);
  return (await fetch(`${origin}/count?${query}`)).json();
}

it("a call that is cancelled as it arrives still stops the object's timers", async () => {
  // A busy machine can miss the moment, so each attempt takes a new object.
  let attempts = 0;
  const message = "If workerd has lost this fault, say so in docs/internals/platform.md, and delete this folder";
  await expect.poll(async () => firedTimers(`name=${(attempts += 1)}`), { timeout: 30_000, message }).toBe(0);
});

it("[W5] waitUntil prevents that", async () => {
  for (const name of ["a", "b", "c"]) expect(await firedTimers(`name=${name}&keep`)).toBeGreaterThan(0);
});
