/** The client library inside the runtime, as a Worker uses it: through a binding, created at module level. */
import { createExecutionContext, waitOnExecutionContext } from "cloudflare:test";
import { exports } from "cloudflare:workers";
import { expect, it } from "vitest";
import type * as declared from "../../scripts/package/worker.d.ts";
import { json, Synod } from "../../src/client/index.ts";
import type * as implemented from "../../workers/package.ts";

// Creating it starts nothing, which the platform would refuse here.
const synod = new Synod(exports.default, { namespace: `client-${crypto.randomUUID().slice(0, 8)}` });

it("serves several requests at once from module level", async () => {
  const counted = async (): Promise<void> =>
    synod.transact(async (transaction) => {
      const count = (await transaction.get("count"))?.json<number>() ?? 0;
      transaction.put("count", json(count + 1));
    });
  await Promise.all([counted(), counted(), counted()]);
  expect((await synod.get("count"))?.json()).toBe(3);
});

it("holds a lock, whose signal follows the clock here too", async () => {
  const lock = await synod.lock("deploy", { ttl: 30 });
  expect(lock.signal.aborted).toBe(false);
  expect(await lock.put("schema", "1")).toMatchObject({ version: 1 });
  // The platform's own functions take the signal as it is.
  expect(AbortSignal.any([lock.signal]).aborted).toBe(false);
  expect(await lock.release()).toBe(true);
  expect(lock.signal.aborted).toBe(true);
  expect(() => lock.signal.throwIfAborted()).toThrow("was released");
});

it("follows changes until the loop is left", async () => {
  const seen: string[] = [];
  await synod.put("watched/a", "");
  for await (const change of synod.watch({ prefix: "watched/" }, { initial: true })) {
    if (change.type === "put") seen.push(change.key);
    if (seen.length === 2) break;
    await synod.put("watched/b", "");
  }
  expect(seen).toEqual(["watched/a", "watched/b"]);
});

it("bounds the true time", async () => {
  const { earliest, latest } = await synod.now();
  expect(earliest).toBeLessThanOrEqual(Date.now());
  expect(latest).toBeGreaterThan(earliest);
});

/** The types that users of `synod/worker` see are written by hand. They must fit the module. */
export const fits = (module: typeof implemented): typeof declared => module;

it("[G56] a test that holds a lock does not wait for it when it waits for its execution context", async () => {
  const ctx = createExecutionContext();
  const client = new Synod(exports.default, { waitUntil: (work) => ctx.waitUntil(work) });
  await using _lock = await client.lock(crypto.randomUUID(), { ttl: 60, wait: 60 });

  // The plugin waits for all work of `ctx.waitUntil`, here and after each file. That would take 30 s for this lock.
  const began = Date.now();
  await waitOnExecutionContext(ctx);
  expect(Date.now() - began).toBeLessThan(25_000);
});
