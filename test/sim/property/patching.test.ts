/** Concurrent patches of one instance, whose reads and writes reach the store in any order. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import type { InstanceJson } from "../../../src/client/json-types.ts";
import { sized } from "../../support/properties.ts";
import { ConsulGateway } from "../../support/gateway/consul.ts";

const json = { "content-type": "application/json" };
const asOwner = { ...json, "synod-registration": "program" };
const path = "/services/web/w";

/** Each writer has its own field, and sets it to 1, 2, 3 and so on. */
const writers: readonly { patchOf(value: number): object; read(instance: InstanceJson): unknown }[] = [
  { patchOf: (value) => ({ meta: { load: `${value}` } }), read: ({ meta }) => meta["load"] },
  { patchOf: (value) => ({ meta: { note: `${value}` } }), read: ({ meta }) => meta["note"] },
  { patchOf: (value) => ({ tags: [`${value}`] }), read: ({ tags }) => tags[0] },
  { patchOf: (passing) => ({ weights: { passing } }), read: ({ weights }) => weights.passing },
  { patchOf: (warning) => ({ weights: { warning } }), read: ({ weights }) => weights.warning },
];
const counts = fc.array(fc.integer({ min: 1, max: 3 }), { minLength: writers.length, maxLength: writers.length });

it("[S36] writers of different fields lose nothing, and only the owner's patch renews the instance", async () => {
  await fc.assert(
    fc.property(fc.scheduler(), counts, fc.boolean(), async (scheduler, writes, hasOwner) => {
      const gateway = new ConsulGateway();
      const { store, context } = gateway;
      store.endsLeases = true;
      const fields = { address: "127.0.0.1", port: 1, ttl: 60, weights: { passing: 0, warning: 0 } };
      await gateway.send("PUT", path, fields, asOwner);
      store.skip(50_000);

      const call: typeof context.transport.call = async (...args) => {
        await scheduler.schedule(Promise.resolve());
        return context.transport.call(...args);
      };
      gateway.context = { ...context, coalesces: false, transport: { ...context.transport, call } };
      const all = writers.map(async (writer, at) => {
        for (let value = 1; value <= (writes[at] ?? 0); value += 1) {
          const headers = hasOwner && at === 0 ? asOwner : json;
          expect((await gateway.send("PATCH", path, writer.patchOf(value), headers)).status).toBe(200);
        }
      });
      await scheduler.waitFor(Promise.all(all));

      gateway.context = context;
      const stored = await gateway.get<InstanceJson>(path);
      expect(writers.map((writer) => Number(writer.read(stored)))).toEqual(writes);
      store.skip(20_000);
      expect((await gateway.send("GET", path)).status).toBe(hasOwner ? 200 : 404);
    }),
    { numRuns: sized(100) },
  );
});
