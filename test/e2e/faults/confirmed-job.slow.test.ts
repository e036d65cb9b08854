/** A real cluster whose leader is cut off before the other regions hear that a job was chosen. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { Synod } from "../../../src/client/index.ts";
import { startCluster } from "../../../src/launcher/cluster.ts";
import { urlOf } from "../../support/processes/gateway.ts";

it("[J81] a job starts without a further request if its leader fails right after confirming it", async () => {
  const pushes: unknown[] = [];
  const server = createServer((request, response) => {
    if (request.method === "POST") pushes.push(request.headers["synod-attempt"]);
    response.end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const rtt = { "enam-wnam": 300, "enam-weur": 300 };
  const cluster = await startCluster({ regions: ["enam", "weur", "wnam"], rtt, checkPrivate: true });
  onTestFinished(cluster.stop);
  const synod = new Synod(urlOf(cluster, "enam"), { timeout: 120 });
  await synod.queue("mail").update({ push: { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` } });
  // The delay keeps the leader itself from pushing the job.
  const { id } = await synod.enqueue("mail", null, { delay: 2 });
  for (const other of ["weur", "wnam"]) cluster.link("enam", other, { cut: true });
  await cluster.kill("enam");
  await expect.poll(() => pushes).toContainEqual(expect.stringContaining(id));
});
