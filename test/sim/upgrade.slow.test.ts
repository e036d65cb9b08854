/**
 * A rolling upgrade in simulated clusters, while regions, links and disks fail. The previous version is
 * the current code behind a `WireVersion` that reports lower semantics. The votes show which semantics the log contains.
 */
import { expect, it } from "vitest";
import { ApiDriver } from "./actors/api/driver.ts";
import { Driver } from "./actors/driver.ts";
import { violated } from "./violated.ts";
import { Cluster } from "./cluster.ts";
import { enableFaults, heal, injectFault } from "./faults/all.ts";
import { digestAtOnce } from "../support/gateway/http.ts";
import type { AcceptorStepRecord } from "./nodes/acceptor-node.ts";
import { faultFree } from "./swarm.ts";
import { World } from "./world.ts";
import { oldestPeerSemantics, SEMANTICS } from "../../src/store/shared/semantics.ts";

const faults = ["cut-link", "isolate", "region-down", "evict-replica", "restart-gateway", "failing-disk"];
const registration = {
  address: "192.0.2.1",
  port: 80,
  ttl: 3600,
  checks: [{ kind: "plain", id: "up", status: "passing" }],
};

it.for([1, 2, 3])("[L4] [L10] new semantics are recorded only after the last upgrade (seed %i)", async (seed, test) => {
  test.onTestFinished(digestAtOnce());
  const world = new World(seed);
  const onAcceptorStep = ({ request }: AcceptorStepRecord): void => {
    if (request.type !== "protocol" || request.body.type !== "accept") return;
    const semantics = Number.parseInt(request.body.value.slice(1));
    if (semantics > oldestPeerSemantics && old.length > 0)
      violated("L10", `slot ${request.body.slot} has semantics that a replica cannot apply`);
    world.count(`semantics-${semantics}`);
  };
  const cluster = new Cluster(
    world,
    { ...faultFree, faults: new Set(faults) },
    {},
    { onAcceptorStep, onReplicaStep() {} },
  );
  const old = [...cluster.replicas.values()];
  for (const { wireVersion } of old) wireVersion.previous = true;

  const driver = new Driver(cluster);
  const api = new ApiDriver(driver, seed);
  const registered: string[] = [];
  for (const client of ["a", "b", "c"]) {
    driver.begin(async () => {
      for (let count = 0; driver.running; count += 1) {
        const key = `${client}${count}`;
        const { status } = await api.call(client, {
          method: "PUT",
          path: `/services/web/${key}`,
          body: registration,
          key,
        });
        if (status === 201) registered.push(key);
        await driver.pause(700);
      }
    });
  }

  await world.run(3_000);
  enableFaults(cluster);
  let beforeLastUpgrade = 0;
  while (old.length > 0) {
    for (let second = 0; second < 5; second += 1) {
      injectFault(cluster);
      await world.run(1_000);
    }
    beforeLastUpgrade = registered.length;
    const next = world.pick(old);
    old.splice(old.indexOf(next), 1);
    next.wireVersion.previous = false;
    if (next.up) next.restart();
  }
  heal(cluster);
  await world.run(10_000);
  driver.stop();
  await world.run(20_000);

  expect(beforeLastUpgrade).toBeGreaterThan(0);
  for (const semantics of [oldestPeerSemantics, SEMANTICS])
    expect(world.counts[`semantics-${semantics}`]).toBeGreaterThan(0);
  const lookups: string[] = [];
  for (const gateway of cluster.gateways.values()) {
    gateway.fetch(new Request("http://synod/services/web"), (received) =>
      lookups.push(received?.type === "answer" ? received.answer.text : "{}"),
    );
  }
  await world.run(10_000);
  const instances = expect.arrayContaining(
    registered.map((instance) => expect.objectContaining({ instance, status: "passing" }) as unknown),
  ) as unknown;
  expect(lookups.map((text) => JSON.parse(text) as unknown)).toMatchObject(cluster.regions.map(() => ({ instances })));
  expect(new Set([...cluster.replicas.values()].map(({ store }) => store.digest())).size).toBe(1);
});
