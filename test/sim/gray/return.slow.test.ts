/** A region returns after an outage, and its replica catches up slowly. Its gateway must not wait for that. Time is virtual. */
import { beforeEach, expect, it, onTestFinished } from "vitest";
import { decodePeerRequest } from "../../../src/wire/peer-codec.ts";
import { digestAtOnce } from "../../support/gateway/http.ts";
import { lower } from "../../support/lower-limits.ts";
import { Deployment } from "./deployment.ts";

beforeEach(digestAtOnce);

const shortHistory = {
  trimming: { keptSlots: 125, step: 10 },
  limits: { keptSlots: 125, historyMs: 500, historyRevisions: 5 },
};

/** Each page of batches or of a snapshot takes 1.5 s, which is less than a call's timeout. */
function delayPages({ world, cluster }: Deployment): void {
  for (const replica of cluster.replicas.values()) {
    const fromPeer = replica.fromPeer.bind(replica);
    replica.fromPeer = (message, answer) => {
      const decoded = decodePeerRequest(message);
      const isPage = decoded.ok && ["catch-up", "snapshot"].includes(decoded.body.request.type);
      fromPeer(message, isPage ? (reply) => world.after(1_500, () => answer(reply)) : answer);
    };
  }
}

it.each([
  ["followed", "weur"],
  ["led", "wnam"],
])("the gateway of a region that has %s serves while its replica catches up", async (_, region) => {
  const deployment = new Deployment("near", 1, 0, shortHistory);
  const { world, cluster } = deployment;
  onTestFinished(lower({ readBehindSlots: 32 }));
  deployment.driver.begin(async () => deployment.put("wnam"));
  await world.run(1_000);
  deployment.load(["enam"], 20);
  delayPages(deployment);
  cluster.setUp(region, false);
  await world.run(6_000);
  cluster.setUp(region, true);
  deployment.load([region], 100, true);
  await world.run(1_400);
  expect(cluster.replica("enam").store.appliedSlot - cluster.replica(region).store.appliedSlot).toBeGreaterThan(200);
  await world.run(1_000);
  for (const what of ["put", "get"]) expect(deployment.longestMs(what, region), what).toBeLessThanOrEqual(700);
  expect(deployment.failures).toBe(0);
});
