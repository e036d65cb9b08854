/**
 * A deployment over the last release. Gateways run the new code at once, and each busy object keeps the old code until
 * the platform restarts it. Skipped in a clone without the release's commit.
 */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, beforeEach, expect, it } from "vitest";
import { checkoutOf, isMissingRelease } from "../../releases/recorded/checkout.ts";
import { lastRelease } from "../../releases/recorded/versions.ts";
import { startStrict, type Strict } from "../../support/strict/launcher.ts";
import { currentCode, documented } from "../../support/strict/switches.ts";
import { Client, httpCheck, startTarget, type Target } from "./client.ts";
import { pushAll } from "./workloads.ts";

const released = lastRelease;
let strict: Strict;
let target: Target;
let isMissing = false;

beforeAll(async () => {
  target = await startTarget();
  try {
    const code = { [released]: join(await checkoutOf(released), "workers/gateway.ts") };
    strict = await startStrict({ switches: documented, code });
  } catch (error) {
    if (!isMissingRelease(error)) throw error;
    isMissing = true;
  }
});
beforeEach(({ skip }) => skip(isMissing));
afterAll(async () => {
  await target.stop();
  if (!isMissing) await strict.stop();
});

it("[W1] new gateways work with objects that keep the old code, and with each step of their replacement", async () => {
  const client = new Client(strict, "deployed");
  await strict.set({ versions: { "*": released } });
  const { token } = await client.write<{ token: number }>("POST", "/locks/l", { ttl: 600, owner: "before" });
  await client.ask("PUT", "/queues/q", { push: { url: target.url } });

  await strict.set({ versions: { "*": released, gateway: currentCode } });
  const replaced: Record<string, string> = { "*": released, gateway: currentCode };
  for (const [step, objects] of ["gateway", "weur", "wnam", "enam"].entries()) {
    replaced[objects] = currentCode;
    await strict.set({ versions: replaced });
    await strict.evict(objects);
    await client.in("enam").write("PUT", "/kv/step", objects);
    await client.in("weur").ask("PUT", `/locks/l/${token}`);
    await client.ask("PUT", `/services/web/web-${step}`, httpCheck(target.url));
    const { id } = await client.write<{ id: string }>("POST", "/queues/q/jobs", { data: step });
    await expect.poll(async () => client.job(id)).toMatchObject({ state: "done" });
    await expect.poll(async () => client.statusesOf("web")).toEqual(Array(step + 1).fill("passing"));
    expect([await client.ask("GET", "/kv/step"), await client.holderOf("l")]).toEqual([objects, "before"]);
  }
  for (const step of [0, 1, 2, 3]) await client.ask("DELETE", `/services/web/web-${step}`);
});

it.each([
  ["leader runs", "wnam"],
  ["other replicas run", "enam"],
])("[W2] jobs are pushed without a long chain while the %s the old code", async (_, oldRegion) => {
  const versions = oldRegion === "wnam" ? { wnam: released } : { enam: released, weur: released };
  await strict.set({ versions });
  const before = (await strict.report()).refused.length;
  await pushAll(new Client(strict, `old-${oldRegion}`), await startTarget(async () => sleep(100)), 30, 1);
  expect((await strict.report()).refused.slice(before)).toEqual([]);
});

it("[L17] the largest value fits the platform's rows", async () => {
  const client = new Client(strict, "large");
  const value = "\u0001".repeat(1.5 * 1024 * 1024);
  await strict.set({ versions: {} });
  await client.write("PUT", "/kv/a", value);
  await strict.evict("*");
  expect((await client.in("weur").ask("GET", "/kv/a")) === value).toBe(true);
});
