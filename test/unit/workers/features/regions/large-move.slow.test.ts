/** A move in which all new replicas need a snapshot, and load it for longer than one request and one notice last. */
import { expect, it } from "vitest";
import { limits } from "../../../../../src/support/limits.ts";
import { elsewhere, first, initialized, isOfType, load } from "./deployment.ts";

const keyCount = 300;

it("[M12] loses no write, also if a source restarts and a new replica loses its half", async () => {
  // Snapshots have two rows on a page.
  const { deployment, gateway } = await initialized({ trimming: { keptSlots: 2, step: 1 } });
  const operations = Array.from({ length: keyCount }, (_, at) => ({ put: { key: `old${at}`, value: "x" } }));
  await gateway.must("POST /batch", { operations });
  const { headers } = await gateway.must("PUT /kv/a", "2");
  await gateway.must("POST /compaction", { revision: Number(headers.get("synod-revision")) });
  await deployment.pass(1_800_000);
  const stop = load(deployment, async (count) => gateway.start(`PUT /kv/k${count}`, "x"), 500);
  await deployment.pass(3_000);

  const began = deployment.now;
  deployment.after(5_000, () => first.slice(1).forEach((region) => deployment.restart(region)));
  deployment.after(10_000, () => deployment.wipe("oc"));
  const calls = await deployment.callsOf(async () => deployment.gateway("enam").change(elsewhere));
  expect(deployment.now - began).toBeGreaterThan(limits.regions.plannedChangeMs);
  for (const region of elsewhere)
    expect(calls.filter((call) => call.from === region && isOfType(call, "snapshot")).length).toBeGreaterThan(
      keyCount / 2,
    );
  const writes = await stop();
  expect(writes.filter(({ status }) => status >= 300)).toEqual([]);

  for (const region of first) deployment.wipe(region);
  for (const region of elsewhere) {
    const { json } = await deployment.gateway(region, elsewhere.join()).must("GET /kv?prefix=&limit=1000");
    expect(json["keys"]).toHaveLength(1 + keyCount + writes.length);
  }
  expect(new Set(elsewhere.map((region) => deployment.replica(region).store.digest())).size).toBe(1);
});
