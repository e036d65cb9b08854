/** The fault `full-store` reaches the quota of the real replicas. Otherwise the seeds that draw it would check nothing. */
import { expect, it, onTestFinished, vi } from "vitest";
import { limits } from "../../src/support/limits.ts";
import { digestAtOnce, drawUuids } from "../support/gateway/http.ts";
import { fullStore } from "./faults/quota.ts";
import { Stage } from "./platform/stage.ts";
import { World } from "./world.ts";

const put = (value: string) => ({ method: "PUT", path: "/kv/a", body: { value } });
const get = { method: "GET", path: "/kv/a" };

it("[O3] [O4] full stores refuse a write in each region, serve reads, and accept writes after the fault", async () => {
  for (const putBack of [digestAtOnce(), drawUuids(1)]) onTestFinished(putBack);
  const stage = new Stage(new World(1));
  const { cluster, world } = stage;
  for (const region of cluster.regions) await stage.call(put("first"), region);
  await stage.call({ ...put("unused"), path: "/kv/other" });

  // The fault fills all stores, for a time that suffices for the requests below.
  const faultMs = 10_000;
  vi.spyOn(world, "pick").mockReturnValueOnce("exceeded");
  vi.spyOn(world, "chance").mockReturnValueOnce(true);
  vi.spyOn(world, "between").mockReturnValueOnce(faultMs);
  fullStore.inject(cluster);
  // A store measures its size again only after a batch. The quota does not refuse a deletion.
  await stage.call({ method: "DELETE", path: "/kv/other" });
  await stage.pass(1_000);

  for (const region of cluster.regions) {
    await expect(stage.call(put("refused"), region)).rejects.toThrow("quota-exceeded");
    expect(await stage.call(get, region)).toMatchObject({ value: "first" });
  }

  await stage.pass(faultMs);
  await stage.call(put("last"));
  expect(await stage.call(get)).toMatchObject({ value: "last" });
});

it("[S30] a full replica that has missed an instance renews it, and refuses a new one", async () => {
  for (const putBack of [digestAtOnce(), drawUuids(1)]) onTestFinished(putBack);
  const stage = new Stage(new World(1));
  const { cluster } = stage;
  const [leader = "", other = "", behind = ""] = cluster.regions;
  const register = (instance: string) => ({
    method: "PUT",
    path: `/services/web/${instance}`,
    body: { address: "127.0.0.1", port: 80, ttl: 600 },
  });

  cluster.replica(behind).extraBytes = limits.store.defaultQuotaBytes;
  await stage.call(put("first"), leader);
  await stage.call(put("second"), leader);
  await stage.call(get, behind);

  for (const region of [leader, other]) cluster.network.cut(region, behind, "objects");
  await stage.call(register("stored"), leader);
  await stage.pass(1_000);
  cluster.network.heal();

  expect(await stage.call(register("stored"), behind)).toMatchObject({ renewed: true });
  for (const replica of stage.replicas) replica.extraBytes = limits.store.defaultQuotaBytes;
  await stage.call({ method: "DELETE", path: "/kv/a" }, leader);
  await expect(stage.call(register("new"), behind)).rejects.toThrow("quota-exceeded");
});
