/** Which Checker's results count, and for which registration. */
import { beforeEach, describe, expect, it } from "vitest";
import { instanceLease, maintenanceCheck, stateKey } from "../../../../../src/services/keys.ts";
import { findCheck, findInstance } from "../../../../../src/services/lookup.ts";
import type { CheckState, InstanceView, LocatedCheck } from "../../../../../src/services/model.ts";
import { setMaintenance } from "../../../../../src/services/checks/states.ts";
import { deregister } from "../../../../../src/services/deregister.ts";
import { revision } from "../../../../../src/support/brand.ts";
import { listChecks, reportRun, takeBack, takeOver } from "../../../../../workers/features/services/check-duty.ts";
import type { Charge } from "../../../../../workers/features/services/check-duty.ts";
import { checkOf, checks, nodeOf, refOf, recordOf, register } from "../../../../support/store/service-examples.ts";
import { ConsulGateway } from "../../../../support/gateway/consul.ts";
import { OneStore } from "../../../../support/gateway/one-store.ts";

const http = { ...checks[1], deregisterAfterMs: 60_000 };
const ref = refOf("web", "web-1");
const [region, by] = ["weur", "enam"];
const passing: CheckState = { status: "passing", output: "fine" };
const own = { region, record: null };

let store: OneStore;
beforeEach(() => {
  store = new OneStore();
  store.do(register({ ref, record: recordOf({ region, checks: [http] }), initial: {}, indexed: false }));
});

const shown = (): InstanceView | null => findInstance(store.driver.store, ref.node, ref.instance).instance;

const write = async (charge: Charge, check: LocatedCheck, state: CheckState): Promise<unknown> =>
  reportRun(store.context, charge, check, { state, failure: null });

/** A run has failed, and the check has been critical for longer than its `deregisterAfter`. */
async function failForLong(charge: Charge): Promise<unknown> {
  const failure = { revision: store.driver.store.revision, ms: 60_000 };
  return reportRun(store.context, charge, (await listed()).check, { state: null, failure });
}

async function listed() {
  const found = await listChecks(store.context, region, "linearizable", null);
  const [check] = found?.checks ?? [];
  if (found === null || check === undefined) throw new Error("the check is listed");
  return { check, takeover: found.takeover };
}

describe("[S10] only the Checker in charge", () => {
  it("writes results", async () => {
    const { check, takeover } = await listed();
    expect(takeover).toBeNull();
    const record = await takeOver(store.context, region, by, null);
    expect(await write(own, check, passing)).toBeNull();
    expect(shown()).toMatchObject({ status: "critical" });
    expect(await write({ region, record }, check, passing)).not.toBeNull();
    expect(shown()).toMatchObject({ status: "passing" });
  });

  it("writes the results of a node's check", async () => {
    const gateway = new ConsulGateway();
    await gateway.put("/agent/host/v1/agent/check/register", { Name: "up", TCP: "example.org:80", Interval: "10s" });
    store = gateway.store;
    const { check } = findCheck(store.driver.store, nodeOf("host"), checkOf("up"));
    if (check === null) throw new Error("the check exists");
    const record = await takeOver(store.context, region, by, null);
    expect(await write(own, check, passing)).toBeNull();
    expect(await write({ region, record }, check, passing)).not.toBeNull();
  });

  it("removes instances", async () => {
    const record = await takeOver(store.context, region, by, null);
    await failForLong(own);
    expect(shown()).not.toBeNull();
    await failForLong({ region, record });
    expect(shown()).toBeNull();
  });

  it("is the region's own again once it has taken its checks back", async () => {
    const record = await takeOver(store.context, region, by, null);
    const { check, takeover } = await listed();
    expect(takeover).toEqual({ by, revision: record });
    await takeBack(store.context, region, takeover ?? { by, revision: revision(1) });
    expect(await write({ region, record }, check, passing)).toBeNull();
    expect(await write(own, check, passing)).not.toBeNull();
  });

  it("is one of two standbys that take over at once", async () => {
    const records = [
      await takeOver(store.context, region, by, null),
      await takeOver(store.context, region, "oc", null),
    ];
    expect(records).toEqual([expect.any(Number), null]);
  });
});

describe("an instance that the Checker removes", () => {
  it.each([false, true])("[S8] is still in maintenance when it comes back (stored in format 1: %s)", async (isOld) => {
    store.do(setMaintenance(ref, "new disk"));
    const key = stateKey(ref, maintenanceCheck(ref.instance));
    const ofInstance = { type: "put", key, value: null, lease: instanceLease(ref), previous: false } as const;
    if (isOld) store.do({ type: "txn", transaction: { compares: [], success: [ofInstance], failure: [] } });
    await failForLong(own);
    expect([shown(), store.driver.store.leaseKeys(instanceLease(ref), 10)]).toEqual([null, []]);
    store.do(register({ ref, record: recordOf({ region, checks: [] }), initial: {}, indexed: false }));
    expect(shown()).toMatchObject({ status: "critical", states: [{ output: "new disk" }] });
  });
});

it("[S7] runs with changing outputs remove an instance although no history is kept between them", async () => {
  let since = 0;
  for (const ms of [0, 20_000, 40_000, 60_000]) {
    const run = { state: { status: "critical", output: `after ${ms}` }, failure: { revision: since, ms } } as const;
    const verdict = (await reportRun(store.context, own, (await listed()).check, run))?.verdict;
    expect(verdict?.continues).toBe(ms > 0);
    since = verdict?.revision ?? 0;
    store.do(register({ ref: refOf("db", `db-${ms}`), record: recordOf(), initial: {}, indexed: false }));
    store.do({ type: "compact", revision: store.driver.store.revision });
  }
  expect(shown()).toBeNull();
});

describe("[S8] a result does not count", () => {
  it("for another definition of the check", async () => {
    const { check } = await listed();
    const other = { ...http, url: "https://example.org/other" };
    store.do(register({ ref, record: recordOf({ region, checks: [other] }), initial: {}, indexed: false }));
    expect(await write(own, check, passing)).toBeNull();
    expect(shown()).toMatchObject({ status: "critical" });
  });

  it("for the next registration with the same check", async () => {
    const { check } = await listed();
    store.do(deregister(ref, []));
    store.do(register({ ref, record: recordOf({ region, checks: [http] }), initial: {}, indexed: false }));
    expect(await write(own, check, passing)).toBeNull();
    expect(shown()).toMatchObject({ status: "critical" });
    const next = (await listed()).check;
    for (const status of ["passing", "warning"] as const) {
      expect(await write(own, next, { status, output: "fine" })).not.toBeNull();
    }
  });

  it("for an instance that changes while the result is written", async () => {
    const { check } = await listed();
    let isOpen = true;
    store.before = ({ type }) => {
      if (type === "write" && isOpen) {
        isOpen = false;
        store.do(deregister(ref, []));
      }
      return "answered";
    };
    expect(await write(own, check, passing)).toBeNull();
    expect(shown()).toBeNull();
  });
});
