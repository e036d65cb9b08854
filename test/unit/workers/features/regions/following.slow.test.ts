/** Replicas and gateways follow a change of regions, and clients see only a delay. */
import { describe, expect, it } from "vitest";
import { limits } from "../../../../../src/support/limits.ts";
import { elsewhere, first, five, initialized, isOfType, load, tripMs } from "./deployment.ts";
import type { Call, Deployment, Result } from "./deployment.ts";

const failures = (results: readonly Result[]): readonly string[] => [
  ...new Set(results.filter(({ status }) => status >= 300).map(({ text }) => text)),
];
const longest = (results: readonly Result[]): number => Math.max(...results.map(({ tookMs }) => tookMs));
const local = "GET /kv/a?consistency=local";

/** The driver dies when it has sealed the old set. */
async function sealAndDie(deployment: Deployment, regions: readonly string[], epoch = 0): Promise<void> {
  const state = { hasSealed: false };
  const dead = Promise.withResolvers<void>();
  const { fate } = deployment;
  deployment.fate = (call) => {
    if (call.by !== "gateway" || call.from !== "sam") return fate(call);
    if (isOfType(call, "seal")) {
      state.hasSealed = true;
      deployment.after(tripMs, dead.resolve);
      return "reply-lost";
    }
    return state.hasSealed ? "lost" : 0;
  };
  void deployment.gateway("sam").start("POST /regions", { regions, epoch });
  await deployment.until(dead.promise);
}

describe("a replacement after lost storage", () => {
  it("[M20] delays writes by three round trips and reads by two, and loses nothing", async () => {
    const { deployment, gateway } = await initialized();
    const follower = deployment.gateway("enam");
    deployment.wipe("weur");
    const stops = [
      load(deployment, async (count) => gateway.start(`PUT /kv/w${count}`, "x"), 1),
      load(deployment, async (count) => follower.start(`PUT /kv/f${count}`, "x"), 1),
      load(deployment, async () => follower.start("GET /kv/a"), 1),
    ];
    await deployment.pass(1_000);
    const calls = await deployment.callsOf(async () => {
      await deployment.gateway("weur").change(first);
      await deployment.pass(1_000);
    });
    const [own = [], forwarded = [], reads = []] = [await stops[0]?.(), await stops[1]?.(), await stops[2]?.()];
    expect(failures([...own, ...forwarded, ...reads])).toEqual([]);
    // A request that was under way at the seal is sent again.
    expect(longest(own)).toBeLessThanOrEqual((1 + 3 + 1) * tripMs);
    expect(longest(forwarded)).toBeLessThanOrEqual((2 + 3 + 1) * tripMs);
    expect(longest(reads)).toBeLessThanOrEqual((1 + 3 + 1) * tripMs);
    const proposers = calls
      .filter((call) => call.by === "replica" && isOfType(call, "prepare"))
      .map(({ from }) => from);
    expect(proposers).toEqual(["wnam", "wnam", "wnam"]);
    // The new set is complete: it survives the loss of another region.
    deployment.down.add("wnam");
    const { json } = await deployment.gateway("weur").must("GET /kv?prefix=&limit=1000");
    expect(json["keys"]).toHaveLength(1 + own.length + forwarded.length);
  });

  it("[M11] continues slots and revisions", async () => {
    const { deployment, gateway } = await initialized();
    const before = deployment.replica("wnam").store.appliedSlot;
    await gateway.change(first);
    expect((await gateway.must("PUT /kv/a", "2")).headers.get("synod-revision")).toBe("3");
    expect(deployment.replica("wnam").store.appliedSlot).toBe(before + 1);
  });

  it("[M14] can follow the loss of each region in turn, twice over", async () => {
    const { deployment, gateway } = await initialized();
    await gateway.must("PUT /decisions/d", "blue");
    for (const region of [...first, ...first]) {
      deployment.wipe(region);
      const cold = deployment.gateway(region);
      expect((await cold.must("GET /kv/a")).text).toBe("1");
      expect((await cold.must("GET /regions")).json).toMatchObject({ lost: [region] });
      await cold.change(first);
    }
    expect((await gateway.must("GET /decisions/d")).json).toMatchObject({ value: "blue" });
  });

  it("[E4] keeps a lease of one second that its owner renews", async () => {
    const { deployment, gateway } = await initialized();
    const { id } = (await gateway.must("POST /leases", { ttl: 1 })).json;
    const stop = load(deployment, async () => gateway.start(`PUT /leases/${String(id)}`), 300);
    for (const regions of [first, elsewhere, first]) await gateway.change(regions);
    expect(failures(await stop())).toEqual([]);
    await deployment.pass(5_000);
    expect(deployment.replica("wnam").store.nextDue()).toBeNull();
  });
});

describe("answers of the previous set", () => {
  it("[M20] do not retire the new acceptors by their counters", async () => {
    const { deployment, gateway } = await initialized();
    for (let count = 0; count < 20; count += 1) await gateway.must("PUT /kv/a", "2");
    // This vote arrives when its sender follows the new set.
    deployment.fate = (call) => (call.to.region === "weur" && call.message.includes('"protocol"') ? 1_500 : 0);
    const stop = load(deployment, async () => gateway.start("PUT /kv/a", "3"), 400);
    await gateway.change(first);
    await deployment.pass(4_000);
    expect(failures(await stop())).toEqual([]);
    expect((await gateway.must("GET /status")).json["warnings"]).toEqual([]);
  });

  it("[M20] [L42] do not retire them either if they answer a check of the contact", async () => {
    const { deployment, gateway } = await initialized();
    for (let count = 0; count < 20; count += 1) await gateway.must("PUT /kv/a", "2");
    const follower = deployment.gateway("weur");
    await follower.must("PUT /kv/a", "3");
    const isCheck = ({ message }: Call): boolean => message.includes(String(2 ** 48));
    // The follower checks the contact because the leader does not answer.
    const isForward = (call: Call): boolean => call.from === "weur" && isOfType(call, "forward");
    deployment.fate = (call) => (isForward(call) ? "lost" : isCheck(call) ? 1_800 : 0);
    const put = follower.start("PUT /kv/a", "4");
    await deployment.pass(200);
    expect(deployment.calls.filter(isCheck)).toHaveLength(3);
    deployment.fate = () => 0;
    await gateway.change(first);
    await deployment.until(put);
    await deployment.pass(2_000);
    await deployment.gateway("weur").must("GET /kv/a");
    expect((await gateway.must("GET /status")).json["warnings"]).toEqual([]);
  });

  it("[M20] do not complete a barrier together with those of the new set", async () => {
    const { deployment, gateway } = await initialized();
    const isInquiry = ({ from, port }: Call): boolean => from === "weur" && port === "acceptor";
    // The first acceptor answers before the seal, and the others are silent.
    deployment.fate = (call) => (isInquiry(call) && isOfType(call, "inquire") && call.to.region !== "weur" ? 9_000 : 0);
    const calls = await deployment.callsOf(async () => {
      const read = deployment.gateway("weur").start("GET /kv/a");
      const change = gateway.start("POST /regions", { regions: first, epoch: 0 });
      await deployment.pass(500);
      deployment.fate = () => 0;
      await deployment.until(change);
      expect((await deployment.until(read)).headers.get("synod-region")).toBe("weur");
    });
    expect(calls.filter((call) => isInquiry(call) && isOfType(call, "inquire") && "plan" in call.to)).not.toEqual([]);
  });
});

describe("a change whose driver has died", () => {
  it.each([
    ["a write", "PUT /kv/a", "2"],
    ["a read", "GET /kv/a", undefined],
  ])("[M21] is completed by %s, decisions included", async (_, line, body) => {
    const { deployment, gateway } = await initialized();
    await gateway.must("PUT /decisions/d", "blue");
    await sealAndDie(deployment, elsewhere);
    expect((await deployment.gateway("enam").must("GET /status")).json["set"]).toMatchObject({
      epoch: 1,
      change: { from: first.toSorted(), waitingFor: elsewhere.toSorted() },
    });
    await gateway.must(line, body);
    await deployment.pass(2_000);
    for (const region of first) deployment.wipe(region);
    expect((await deployment.gateway("oc", elsewhere.join()).must("GET /decisions/d")).json).toMatchObject({
      value: "blue",
    });
  });

  it.each([
    ["a write", "PUT /kv/a", "2", first],
    ["a read", "GET /kv/a", undefined, first],
    ["a decision", "PUT /decisions/d", "blue", first],
    ["a write, if only one acceptor has accepted it", "PUT /kv/a", "2", ["weur"]],
  ])("[M26] before the seal is completed by %s", async (_, line, body, accepting) => {
    const { deployment, gateway } = await initialized();
    deployment.fate = (call) => {
      if (call.from !== "sam" || !isOfType(call, "accept")) return 0;
      return accepting.includes(call.to.region) ? "reply-lost" : "lost";
    };
    const { json } = await deployment.gateway("sam").send("POST /regions", { regions: elsewhere, epoch: 0 });
    expect(json).toMatchObject({ code: "no-quorum", outcome: "unknown" });
    expect(await deployment.callsOf(async () => deployment.pass(60_000))).toEqual([]);
    await gateway.must(line, body);
    await deployment.pass(3_000);
    const done = { epoch: 1, regions: elsewhere.toSorted(), change: null };
    expect((await gateway.must("GET /regions")).json).toMatchObject(done);
    expect((await gateway.must("GET /kv/a")).text).toBe(line === "PUT /kv/a" ? "2" : "1");
  });

  it("[M21] is continued by a replica after its restart", async () => {
    const { deployment, gateway } = await initialized();
    await gateway.must("PUT /decisions/d", "blue");
    deployment.fate = ({ message }) => (message.includes('"kind":"decisions"') ? "lost" : 0);
    await sealAndDie(deployment, first);
    await gateway.must("PUT /kv/a", "2");
    await deployment.pass(60_000);
    expect(await deployment.callsOf(async () => deployment.pass(600_000))).toEqual([]);
    deployment.fate = ({ from }) => (from === "sam" ? "lost" : 0);
    for (const region of first) deployment.restart(region);
    await gateway.must(local);
    await deployment.pass(2_000);
    expect((await gateway.must("GET /regions")).json).toMatchObject({ epoch: 1, change: null });
    await deployment.pass(2_000);
    for (const region of first) deployment.restart(region);
    const calls = await deployment.callsOf(async () => gateway.must("PUT /kv/a", "3"));
    expect(calls.filter((call) => isOfType(call, "change") || isOfType(call, "ping")).length).toBe(0);
  });

  it("[M21] reaches an acceptor that has missed it", async () => {
    const { deployment, gateway } = await initialized();
    deployment.fate = (call) => (isOfType(call, "inherit") && call.to.region === "weur" ? "lost" : 0);
    expect(await gateway.change(first)).toMatchObject({ state: "done", waitingFor: ["weur"] });
    await deployment.pass(5_000);
    expect((await gateway.must("GET /status")).json["warnings"]).toEqual([
      "the acceptors in weur have not inherited all votes of the last change",
    ]);
    deployment.fate = () => 0;
    await gateway.must("PUT /kv/a", "2");
    await deployment.pass(2_000);
    expect((await gateway.must("GET /regions")).json).toMatchObject({ change: null });
  });

  it("[M22] back to former regions fails no request", async () => {
    const { deployment, gateway } = await initialized();
    await gateway.change(elsewhere);
    await gateway.must("PUT /kv/a", "2");
    await sealAndDie(deployment, first, 1);
    expect(first).toContain((await gateway.must("PUT /kv/a", "3")).headers.get("synod-region"));
  });
});

describe("other regions", () => {
  it("[M22] three to five, another continent and back: clients at old gateways see only delays", async () => {
    const { deployment, gateway } = await initialized();
    const [far, batch] = [deployment.gateway("weur"), { operations: [{ put: { key: "b", value: "1" } }] }];
    const stops = [
      load(deployment, async (count) => gateway.start(`PUT /kv/w${count}`, "x"), 100),
      load(deployment, async () => far.start("GET /kv/a"), 100),
      load(deployment, async () => deployment.gateway("enam").start(local), 100),
      load(deployment, async () => deployment.gateway("enam").start("POST /batch", batch), 300),
    ];
    for (const regions of [five, elsewhere, first]) {
      expect(await deployment.gateway("enam").change(regions)).toMatchObject({ regions: regions.toSorted() });
      await deployment.pass(1_000);
    }
    const results: Result[] = [];
    for (const stop of stops) results.push(...(await stop()));
    expect(failures(results)).toEqual([]);
    expect(results.filter(({ text }) => /"status":[45]/.test(text))).toEqual([]);
    await deployment.pass(1_000);
    expect(new Set(first.map((region) => deployment.replica(region).store.digest())).size).toBe(1);
  });

  it("[M22] a gateway needs one more call once, and none afterwards", async () => {
    const { deployment, gateway } = await initialized();
    await gateway.change(elsewhere);
    const cold = deployment.gateway("weur");
    const asked = async (): Promise<readonly string[]> =>
      (await deployment.callsOf(async () => cold.must("PUT /kv/a", "2")))
        .filter(({ by }) => by === "gateway")
        .map(({ to }) => to.region);
    expect([await asked(), await asked()]).toEqual([["weur", "eeur"], ["eeur"]]);
  });

  it("[M22] a replica that has left sets no alarm and makes no call, also after a restart", async () => {
    const { deployment, gateway } = await initialized();
    await gateway.must("POST /leases", { ttl: 20 });
    await gateway.change(elsewhere);
    await deployment.pass(2_000);
    deployment.restart("enam");
    const calls = await deployment.callsOf(async () => deployment.pass(60_000));
    expect(calls.filter(({ from }) => first.includes(from))).toEqual([]);
    expect(first.flatMap((region) => deployment.alarmsIn(region))).toEqual([]);
    expect(deployment.replica("oc").store.nextDue()).toBeNull();
  });

  it("[M22] a replica that was away while it left is told, also by replicas that have restarted", async () => {
    const { deployment, gateway } = await initialized();
    deployment.down.add("weur");
    await gateway.change(["wnam", "enam", "sam"]);
    await gateway.change(["wnam", "enam", "sam"]);
    await deployment.pass(600_000);
    deployment.down.clear();
    for (const region of ["wnam", "enam", "sam"]) deployment.restart(region);
    await gateway.must("PUT /kv/a", "2");
    await deployment.pass(1_000);
    expect((await deployment.gateway("weur").must(local)).text).toBe("2");
  });

  it("[M22] a replica that has missed its return looks for the set when it is asked", async () => {
    const { deployment, gateway } = await initialized();
    await gateway.change(elsewhere);
    await deployment.pass(5_000);
    deployment.fate = ({ port, to, message }) =>
      to.region === "wnam" && (port === "peer" || (port === "client" && !message.includes("loadUpTo"))) ? "lost" : 0;
    await deployment.gateway("oc").change(first);
    await deployment.pass(600_000);
    deployment.fate = ({ port }) => (port === "peer" ? "lost" : 0);
    expect(deployment.replica("wnam").core.hasLeft).toBe(true);
    await deployment.gateway("wnam").must(local);
    await deployment.pass(1_000);
    expect(deployment.replica("wnam").core.hasLeft).toBe(false);
  });

  it("[M20] a replica that slept through changes finds the set although its own has lost all data", async () => {
    const { deployment, gateway } = await initialized({ regions: five.join() });
    await gateway.change(five);
    deployment.fate = ({ port, to, message }) =>
      to.region === "apac" && (port === "peer" || (port === "client" && !message.includes("loadUpTo"))) ? "lost" : 0;
    await gateway.change(five);
    await deployment.pass(600_000);
    const known = deployment.replica("apac").row.followed?.set;
    expect(known?.epoch).toBe(1);
    deployment.fate = ({ to }) => (to.plan === known?.plan ? "lost" : 0);
    await deployment.gateway("apac").must("GET /kv/a");
    await deployment.pass(1_000);
    expect(deployment.replica("apac").row.followed?.set.epoch).toBe(2);
  });
});

describe("the floor", () => {
  const trimming = { keptSlots: 2, step: 1 };
  const floorsIn = (status: Result): readonly number[] =>
    (status.json["acceptors"] as readonly { floor: number }[]).map(({ floor }) => floor);

  it("[M12] nothing is decided, and it does not rise, while a new replica lacks the data", async () => {
    const { deployment, gateway } = await initialized({ trimming });
    deployment.fate = ({ from, port }) => (from === "oc" && port === "peer" ? "lost" : 0);
    const request = { regions: elsewhere, epoch: 0 };
    const { status, json } = await gateway.must("POST /regions", request);
    expect([status, json]).toMatchObject([202, { state: "loading", epoch: 0, waitingFor: ["oc"], revision: 2 }]);
    const write = async (): Promise<readonly number[]> => {
      for (let count = 0; count < 10; count += 1) await gateway.must("PUT /kv/a", "2");
      return floorsIn(await gateway.must("GET /status"));
    };
    expect(await write()).toEqual([0, 0, 0]);
    // The operator has given up.
    await deployment.pass(limits.regions.plannedChangeMs);
    expect(await write()).not.toContain(0);
    expect(
      await deployment
        .callsOf(async () => deployment.pass(60_000))
        .then((calls) => calls.filter(({ from }) => from === "oc")),
    ).toEqual([]);
  });

  it("[M12] of the new set is what its replicas have, so the old regions can go at once", async () => {
    const { deployment, gateway } = await initialized();
    for (let count = 0; count < 10; count += 1) await gateway.must(`PUT /kv/k${count}`, "2");
    await deployment.pass(1_000);
    const { appliedSlot } = deployment.replica("wnam").store;
    await gateway.change(elsewhere);
    expect(floorsIn(await gateway.must("GET /status"))).toEqual([appliedSlot, appliedSlot, appliedSlot]);
    for (const region of first) deployment.down.add(region);
    expect((await deployment.gateway("oc", elsewhere.join()).must("GET /kv/k9")).text).toBe("2");
  });

  it("[M12] above that of a plan that was left lying, holds up its end and the next change", async () => {
    const { deployment, gateway } = await initialized({ trimming });
    const request = { regions: elsewhere, epoch: 0, id: "abandoned" };
    deployment.fate = (call) => (isOfType(call, "choose") && isOfType(call, "accept") ? "reply-lost" : 0);
    await gateway.send("POST /regions", request);
    await deployment.pass(limits.regions.plannedChangeMs);
    for (let count = 0; count < 10; count += 1) await gateway.must(`PUT /kv/k${count}`, "2");
    deployment.fate = ({ port, from, to }) =>
      port === "peer" && [from, to.region].some((region) => elsewhere.includes(region)) ? "lost" : 0;
    // Another operator finds the plan chosen, and completes it.
    expect((await gateway.send("POST /regions", { regions: first, epoch: 0 })).status).toBe(409);
    const waiting = { epoch: 1, waitingFor: elsewhere.toSorted() };
    expect((await gateway.must("POST /regions", request)).json).toMatchObject({ state: "inheriting", ...waiting });
    const next = await gateway.must("POST /regions", { regions: elsewhere, epoch: 1 });
    expect(next.json).toMatchObject({ state: "loading", ...waiting });
    deployment.fate = () => 0;
    await gateway.must("POST /regions", request);
    await deployment.pass(5_000);
    expect((await gateway.must("POST /regions", request)).json).toMatchObject({ state: "done" });
    for (const region of first) deployment.down.add(region);
    expect((await deployment.gateway("oc", elsewhere.join()).must("GET /kv/k0")).text).toBe("2");
  });

  it("[M12] a new replica loads a snapshot if the old slots are gone", async () => {
    const { deployment, gateway } = await initialized({ trimming });
    for (let count = 0; count < 5; count += 1) await gateway.must("PUT /kv/a", "2");
    await gateway.must("POST /compaction", { revision: 7 });
    await deployment.pass(1_800_000);
    for (let count = 0; count < 3; count += 1) await gateway.must("PUT /kv/b", "3");
    const calls = await deployment.callsOf(async () => gateway.change(five));
    const beforeChoice = calls.slice(
      0,
      calls.findIndex((call) => isOfType(call, "choose")),
    );
    const loading = beforeChoice.filter((call) => isOfType(call, "snapshot")).map(({ from }) => from);
    expect(new Set(loading)).toEqual(new Set(["eeur", "apac"]));
    expect(deployment.replica("apac").store.digest()).toBe(deployment.replica("wnam").store.digest());
  });

  it("[M12] does not count slots that only a minority of the old replicas has", async () => {
    const { deployment, gateway } = await initialized();
    const { appliedSlot } = deployment.replica("enam").store;
    deployment.fate = ({ port, to }) => (port === "peer" && ["enam", "weur"].includes(to.region) ? "lost" : 0);
    await gateway.must("PUT /kv/a", "2");
    await gateway.change(elsewhere);
    expect(floorsIn(await gateway.must("GET /status"))).toEqual([appliedSlot, appliedSlot, appliedSlot]);
  });

  it("[M12] a new replica fetches from a former one what no peer can supply", async () => {
    const { deployment, gateway } = await initialized();
    deployment.fate = ({ port, to }) => (port === "peer" && elsewhere.includes(to.region) ? "lost" : 0);
    await gateway.change(elsewhere);
    deployment.wipe("oc");
    const { text, headers } = await deployment.gateway("oc", elsewhere.join()).must("GET /kv/a");
    expect([text, headers.get("synod-region")]).toEqual(["1", "oc"]);
  });
});
