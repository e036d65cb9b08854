/** Version 0.8.0 limits the row that renewals share to 32 KiB. Its real code runs here beside replicas with a larger row. */
import { join } from "node:path";
import { expect, it } from "vitest";
import { limits } from "../../src/support/limits.ts";
import { ReplicaExecutor } from "../../workers/objects/replica/replica-executor.ts";
import { checkoutOf, isMissingRelease } from "../released/checkout.ts";
import { digestAtOnce } from "../support/gateway/http.ts";
import { Deployment, three } from "./gray/deployment.ts";

const ttl = 60;
const instances = Array.from({ length: 1_000 }, (_, at) => ({
  service: "web",
  instance: `instance-with-a-long-name-${at}`,
}));

// The first region gets the requests. The other two have the same role, so one of them is enough.
it.for(["wnam", "weur"])(
  "[E11] [L3] digests stay equal if %s runs 0.8.0, and after a rollback with a large row",
  async (old, test) => {
    test.onTestFinished(digestAtOnce());
    const checkout = await checkoutOf("0.8.0").catch((error: unknown) => {
      if (isMissingRelease(error)) return test.skip();
      throw error;
    });
    const released = (await import(join(checkout, "workers/objects/replica-executor.ts"))) as {
      readonly ReplicaExecutor: typeof ReplicaExecutor;
    };
    const deployment = new Deployment("atlantic");
    const { cluster, world, driver } = deployment;
    const replicas = [...cluster.replicas.values()];
    const deploy = (regions: readonly string[], code: typeof ReplicaExecutor): void => {
      for (const region of regions) {
        cluster.replica(region).executorClass = code;
        cluster.replica(region).restart();
      }
    };
    const largeRows = (): readonly string[] =>
      three.filter((region) => {
        const [row] = cluster.replica(region).sql.all("SELECT value FROM store_meta WHERE name = 'renewals'");
        return String(row?.["value"]).length > limits.renewals.sharedRenewalBytes;
      });
    /** Sends the request, and lets a third of the ttl pass. Then all replicas must agree on `alive` leases. */
    const step = async (body: object, alive: number): Promise<void> => {
      world.after(0, () =>
        driver.begin(async () => {
          await deployment.send("wnam", "POST /services", body);
        }),
      );
      await world.run((ttl * 1_000) / 3);
      expect(deployment.failures).toBe(0);
      expect(replicas.map(({ store }) => store.leases("", 2_000).length)).toEqual([alive, alive, alive]);
      expect(new Set(replicas.map(({ store }) => store.digest())).size).toBe(1);
    };

    deploy([old], released.ReplicaExecutor);
    await step({ register: instances.map((one) => ({ ...one, address: "127.0.0.1", port: 80, ttl })) }, 1_000);
    for (let round = 0; round < 3; round += 1) await step({ renew: instances }, 1_000);
    const current = three.filter((region) => region !== old);
    expect(largeRows()).toEqual(current);

    // Only the large row has the last renewals. Without it, the leases would have ended.
    deploy(current, released.ReplicaExecutor);
    await step({ renew: instances.slice(0, 1) }, 1_000);
    const survivors = instances.slice(0, 900);
    await step({ renew: survivors.slice(0, 500) }, 1_000);
    await step({ renew: survivors }, 900);

    deploy(three, ReplicaExecutor);
    await step({ renew: survivors }, 900);
    expect(largeRows()).toEqual(three);
    expect(world.counts["snapshot-loaded"], "no replica has repaired its rows").toBeUndefined();
  },
);
