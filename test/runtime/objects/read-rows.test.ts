/** The rows that the runtime bills as read when sleeping objects start. */
import { evictDurableObject, runInDurableObject } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { expect, it, onTestFinished, vi } from "vitest";
import { readRevision } from "../../../workers/replica-client/reads.ts";
import { freshNamespace, postJson } from "../api.ts";
import { contextWith } from "../contexts.ts";

it("a read that starts a replica and three acceptors reads about 100 rows", async () => {
  const namespace = freshNamespace();
  expect((await postJson(`${namespace}/leases`, { ttl: 3_600 })).status).toBe(201);
  const context = contextWith((real) => real, namespace);
  const objects = [env.ACCEPTOR, env.REPLICA].flatMap((kind) =>
    context.regions.map((region) => kind.getByName(`${context.namespace}/${region}`)),
  );
  const anyObject = env.REPLICA.getByName(`${context.namespace}/wnam`);
  const everySql = await runInDurableObject(
    anyObject,
    async (_, { storage }) => Object.getPrototypeOf(storage.sql) as SqlStorage,
  );
  for (const object of objects) await evictDurableObject(object);
  const exec = vi.spyOn(everySql, "exec");
  onTestFinished(() => exec.mockRestore());
  await readRevision(context, { type: "linearizable" });
  const cursors = exec.mock.results.flatMap((result) => (result.type === "return" ? [result.value] : []));
  const rowsRead = cursors.reduce((sum, cursor) => sum + cursor.rowsRead, 0);
  expect(rowsRead).toBeGreaterThan(0);
  // The margin is for the two other replicas, which gossip may start. With queries of `sqlite_master`, it is 400 rows.
  expect(rowsRead).toBeLessThan(300);
});
