/** The calls with which a new gateway wakes the real objects. */
import { evictDurableObject, runInDurableObject } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { expect, it } from "vitest";
import { decodeAcceptorReply } from "../../../src/wire/acceptor-codec.ts";
import { readRevision } from "../../../workers/replica-client/reads.ts";
import { freshNamespace, postJson } from "../api.ts";
import { contextWith } from "../contexts.ts";

it("[L37] a client's first read wakes each acceptor, and initializes none", async () => {
  const replies: Promise<string | null>[] = [];
  const context = contextWith((real) => ({
    async call(port, address, message) {
      const reply = real.call(port, address, message, 60_000);
      if (port === "acceptor") replies.push(reply);
      return reply;
    },
  }));
  await readRevision(context, { type: "linearizable" });
  await readRevision(context, { type: "linearizable" });
  const decoded = (await Promise.all(replies)).map((text) => decodeAcceptorReply(text ?? ""));
  expect(decoded).toMatchObject(context.regions.map(() => ({ body: { identity: { type: "empty" } } })));
});

const startable = [
  { port: "acceptor-start", objects: env.ACCEPTOR },
  { port: "replica-start", objects: env.REPLICA },
] as const;

/** `changes` counts the rows that this instance of the object has written. */
async function storageOf(object: DurableObjectStub) {
  return runInDurableObject(object, async (_, { storage }) => ({
    tables: storage.sql.exec("SELECT name FROM sqlite_master").toArray(),
    changes: storage.sql.exec("SELECT total_changes() AS changes").one()["changes"],
    alarm: await storage.getAlarm(),
  }));
}

it.for(startable)("[L37, Z2] $port leaves a new object without a table or an alarm", async ({ port, objects }) => {
  const context = contextWith((real) => real);
  expect(await context.transport.call(port, context.address("wnam"), "", 60_000)).toBe("");
  const object = objects.getByName(`${context.namespace}/wnam`);
  expect(await storageOf(object)).toEqual({ tables: [], changes: 0, alarm: null });
});

it.for(startable)("[L37, Z2] $port writes no row and sets no alarm in a used object", async ({ port, objects }) => {
  const namespace = freshNamespace();
  expect((await postJson(`${namespace}/leases`, { ttl: 3_600 })).status).toBe(201);
  const context = contextWith((real) => real, namespace);
  const object = objects.getByName(`${context.namespace}/wnam`);
  await evictDurableObject(object);
  await runInDurableObject(object, async (_, { storage }) => storage.deleteAlarm());
  await evictDurableObject(object);
  expect(await context.transport.call(port, context.address("wnam"), "", 60_000)).toBe("");
  expect(await storageOf(object)).toMatchObject({ changes: 0, alarm: null });
});
