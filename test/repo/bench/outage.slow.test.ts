/** The clusters and calls of `npm run bench -- outage`. Asserts only times that the delays guarantee. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { etcdCalls, synodCalls, type CallName } from "../../../bench/outage/calls.ts";
import { startEtcdTarget, startSynodTarget, type Target } from "../../../bench/outage/targets.ts";
import { timed } from "../../../bench/run.ts";
import { Resources } from "../../support/measuring/resources.ts";
import { eventually, pause } from "../../support/processes/gateway.ts";
import { hasProgram } from "../../support/missing.ts";

const hasEtcd = hasProgram("etcd", "etcd-server");
const closing = new AbortController();
let resources: Resources;

beforeAll(async () => void (resources = await Resources.open()));
afterAll(async () => {
  closing.abort();
  await resources.end();
});

/** @returns the time of each call from a region that does not lead. */
async function timesAt(target: Target, calls: object): Promise<Readonly<Record<string, number>>> {
  const timeOf = async (name: string): Promise<readonly [string, number]> => {
    const call = await target.open(name as CallName, "weur", closing.signal);
    return [name, await eventually(name, async () => timed(call))];
  };
  return Object.fromEntries(await Promise.all(Object.keys(calls).map(timeOf)));
}

describe("Synod", () => {
  let target: Target;
  beforeAll(async () => {
    target = await startSynodTarget(resources);
    await target.lead("enam");
  });

  it("answers every call, and a put crosses the delays", async () => {
    expect((await timesAt(target, synodCalls))["put"]).toBeGreaterThan(55);
  });

  it("keeps its gateway and acceptor while a replica hangs", async () => {
    const [put, decide] = [
      await target.open("put", "enam", closing.signal),
      await target.open("decision", "enam", closing.signal),
    ];
    const regions = ["wnam", "enam", "weur"];
    for (const region of regions) await target.replica?.(region, "hang");
    const waiting = put().then(() => "answered");
    await decide();
    expect(await Promise.race([waiting, pause(1_000)])).toBeUndefined();
    for (const region of regions) await target.replica?.(region, "resume");
    expect(await waiting).toBe("answered");
  });
});

it.skipIf(!hasEtcd)("etcd answers every call, and a put crosses the delays", async () => {
  const target = await startEtcdTarget(resources);
  await target.lead("enam");
  expect((await timesAt(target, etcdCalls))["put"]).toBeGreaterThan(55);
});
