/** `GET /regions` and `POST /regions`: what operators are told, and what is refused before anything is decided. */
import { describe, expect, it } from "vitest";
import { forceSuccessor } from "../../../../../workers/features/decisions/acceptor-set/change.ts";
import { tellReplicas } from "../../../../../workers/features/regions/replicas.ts";
import { logTime } from "../../../../../src/support/brand.ts";
import { seededRandom } from "../../../../../src/support/random.ts";
import { encodeBatch } from "../../../../../src/store/commands/batch-codec.ts";
import { Deployment, elsewhere, first, five, initialized, isOfType, load } from "./deployment.ts";
import type { Call, Gateway, Result } from "./deployment.ts";

const epochAt = async (gateway: Gateway): Promise<unknown> => (await gateway.must("GET /regions")).json["epoch"];

describe("the set of a namespace", () => {
  it("[F6] is null before the first write, and cannot be changed", async () => {
    const gateway = new Deployment().gateway("wnam");
    expect((await gateway.must("GET /regions")).json).toMatchObject({
      epoch: null,
      regions: first,
      configured: [first],
    });
    expect((await gateway.send("POST /regions", { regions: first, epoch: 0 })).json).toMatchObject({
      code: "regions-refused",
    });
    expect((await gateway.must("GET /status")).json["set"]).toMatchObject({ epoch: null, lost: [] });
  });

  it("names lost and silent acceptors, and the command that helps", async () => {
    const { deployment, gateway } = await initialized({ regions: five.join() });
    await gateway.change(five);
    deployment.wipe("weur");
    deployment.down.add("apac");
    const { json } = await deployment.gateway("weur").must("GET /status");
    expect(json["set"]).toEqual({ epoch: 1, regions: five, lost: ["weur"], silent: ["apac"], change: null });
    expect(json["warnings"]).toContainEqual(expect.stringContaining("`synod regions replace weur --namespace n`"));
    for (const region of ["enam", "eeur"]) deployment.wipe(region);
    expect((await gateway.must("GET /status")).json["warnings"]).toContainEqual(
      expect.stringContaining("`synod recover DIR --namespace n`"),
    );
  });

  it("still shows an emptied acceptor as lost after a plan has failed", async () => {
    const { deployment, gateway } = await initialized();
    deployment.wipe("weur");
    deployment.fate = (call) => (isOfType(call, "join") ? "lost" : 0);
    expect((await gateway.send("POST /regions", { regions: first, epoch: 0 })).status).toBe(409);
    expect((await gateway.must("GET /regions")).json).toMatchObject({ epoch: 0, lost: ["weur"] });
  });
});

describe("a plan", () => {
  it.each([
    [["wnam", "enam"], 400, /3 or 5 regions, not 2/],
    [[...first, "oc"], 400, /3 or 5 regions, not 4/],
    [[...five, "oc", "sam"], 400, /3 or 5 regions, not 7/],
    [["wnam", "enam", "wnam"], 400, /wnam is named twice/],
    [["wnam", "enam", "mars"], 400, /"mars" is no region/],
    [["wnam", "enam", "afr"], 409, /must answer.*: afr$/],
    [["wnam", "enam", "oc"], 409, /acceptors of enam, oc share the data centre IAD/],
    [["wnam", "enam", "me"], 409, /must answer.*: me$/],
  ])("[M9] for %j is refused, and nothing is decided", async (regions, status, detail) => {
    const { deployment, gateway } = await initialized();
    deployment.down.add("afr");
    deployment.fate = ({ port, to }) => (to.region === "me" && port === "acceptor-status" ? "lost" : 0);
    for (const region of ["enam", "oc"]) deployment.dataCentres.set(region, "IAD");
    const { json } = await gateway.send("POST /regions", { regions, epoch: 0 });
    expect(json).toMatchObject({ status, detail: expect.stringMatching(detail) as unknown, outcome: "not-applied" });
    expect(deployment.calls.filter((call) => isOfType(call, "choose"))).toEqual([]);
    await gateway.must("PUT /kv/a", "2");
  });

  it("may share a data centre if the operator says so, or if it is unknown", async () => {
    const { deployment, gateway } = await initialized();
    for (const region of first) deployment.dataCentres.set(region, "IAD");
    await gateway.must("POST /regions", { regions: first, epoch: 0, allowSharedDataCentre: true });
    for (const region of first) deployment.dataCentres.set(region, "unknown");
    await gateway.must("POST /regions", { regions: first, epoch: 1 });
  });

  it("[M12] is refused without a majority of the current replicas", async () => {
    const { deployment, gateway } = await initialized();
    deployment.fate = ({ port, to }) => (port === "client" && ["enam", "weur"].includes(to.region) ? "lost" : 0);
    const { json } = await gateway.send("POST /regions", { regions: elsewhere, epoch: 0 });
    expect(json["detail"]).toMatch(/majority of the current replicas.*: enam, weur$/);
  });

  it.each([
    ["is slow to answer", () => 3_000],
    [
      "is too busy to answer while it loads",
      ({ message }: Call) => (message.includes('"loadUpTo":0') ? 0 : "reply-lost"),
    ],
  ] as const)("waits for a new replica that %s", async (_, fate) => {
    const { deployment, gateway } = await initialized();
    deployment.fate = (call) => (call.port === "client" && call.to.region === "oc" ? fate(call) : 0);
    expect(await gateway.change(elsewhere)).toMatchObject({ state: "done" });
  });

  it("replaces a region that is gone for good", async () => {
    const { deployment, gateway } = await initialized();
    deployment.down.add("weur");
    expect(await gateway.change(["wnam", "enam", "eeur"])).toMatchObject({ state: "done", waitingFor: [] });
    deployment.down.add("enam");
    await gateway.must("PUT /kv/a", "2");
  });
});

describe("a request", () => {
  it("[M25] that is repeated causes no second change, at any gateway", async () => {
    const { deployment, gateway } = await initialized();
    const request = { regions: first, epoch: 0, id: "abcdefgh" };
    const stale = deployment.gateway("weur");
    await stale.must("GET /regions");
    for (const one of [gateway, gateway, stale, deployment.gateway("enam")]) {
      expect((await one.must("POST /regions", request)).json).toMatchObject({ state: "done", epoch: 1 });
    }
    const other = await gateway.send("POST /regions", { ...request, id: "abcdefghi" });
    expect(other.json).toMatchObject({ code: "regions-changed", outcome: "not-applied" });
    expect(await epochAt(gateway)).toBe(1);
  });

  it("[M25] for an earlier epoch is refused, although a later change had the same id", async () => {
    const { gateway } = await initialized();
    await gateway.change(first);
    await gateway.change(first);
    const { json } = await gateway.send("POST /regions", { regions: first, epoch: 0, id: "operator" });
    expect(json).toMatchObject({ code: "regions-changed", outcome: "unknown" });
  });

  it("[M25] for a later epoch than the gateway remembers is carried out, and one for a future epoch is not", async () => {
    const { deployment, gateway } = await initialized();
    await gateway.change(first);
    await deployment.gateway("enam").change(five);
    await gateway.must("POST /regions", { regions: first, epoch: 2 });
    expect((await gateway.send("POST /regions", { regions: first, epoch: 4 })).json["detail"]).toMatch(
      /^epoch 4 does not exist/,
    );
    expect((await gateway.send("POST /regions", { regions: first, epoch: 1 })).json).toMatchObject({
      outcome: "unknown",
    });
  });

  it("[M25] whose choice was interrupted is completed by its repetition", async () => {
    const { deployment, gateway } = await initialized();
    const request = { regions: five, epoch: 0, id: "abcdefgh" };
    deployment.fate = (call) => (isOfType(call, "choose") && isOfType(call, "accept") ? "reply-lost" : 0);
    expect((await gateway.send("POST /regions", request)).json).toMatchObject({
      code: "no-quorum",
      outcome: "unknown",
    });
    deployment.fate = (call) => (isOfType(call, "inherit") ? "lost" : 0);
    expect(await gateway.send("POST /regions", request)).toMatchObject({
      status: 202,
      json: { state: "inheriting", epoch: 1 },
    });
    deployment.fate = () => 0;
    expect(await gateway.send("POST /regions", request)).toMatchObject({ status: 200, json: { epoch: 1 } });
  });

  it.each([0, 150, 400, 700])(
    "[M1] of one of two operators wins, and the other is told (%d ms apart)",
    async (apartMs) => {
      const { deployment, gateway } = await initialized();
      const plans = [
        ["enam", "sam", "wnam"],
        ["eeur", "enam", "weur"],
      ];
      const requests = plans.map(async (regions, at) => {
        await deployment.sleep(at * apartMs);
        return deployment.gateway(first[at] ?? "").start("POST /regions", { regions, epoch: 0 });
      });
      const results = await deployment.until(Promise.all(requests));
      expect(results.map(({ status }) => status).toSorted((a, b) => a - b)).toEqual([200, 409]);
      const winner = plans[results.findIndex(({ status }) => status === 200)] ?? [];
      expect(results.find(({ status }) => status === 409)?.json["detail"]).toContain(
        `epoch 1, in ${winner.join(", ")}`,
      );
      expect((await gateway.must("GET /kv/a")).text).toBe("1");
    },
  );
});

describe("another lineage", () => {
  const restoreWinner = async (gateway: Gateway): Promise<void> => {
    await gateway.must("PUT /restore/staged/r", { revision: 7, logTime: 0, replace: true });
    const line = '{"type":"decision","id":"winner","value":"ada","proposal":"p"}';
    expect((await gateway.must("POST /restore/decisions", line)).json).toEqual({ kept: [] });
    await gateway.must("POST /restore/staged/r/finish", { pages: 0 });
  };

  it("[Y1] decides nothing, and reports no decision as open, until its restore has finished", async () => {
    const { deployment, gateway } = await initialized();
    deployment.down.add("weur");
    for (const id of ["winner", "cached"]) await gateway.must(`PUT /decisions/${id}`, "ada");
    // The last request for a vote may still be on its way to weur.
    await deployment.pass(500);
    deployment.down.clear();
    for (const region of ["wnam", "enam"]) deployment.wipe(region);
    const operator = deployment.gateway("weur");
    expect((await operator.must("POST /restore/acceptors")).json).toMatchObject({ closed: true });
    const refused = { status: 503, code: "awaits-restore" };
    expect((await gateway.send("PUT /decisions/other", "bob")).json).toMatchObject({
      ...refused,
      outcome: "not-applied",
    });
    expect((await gateway.send("PUT /decisions/winner", "bob")).json).toMatchObject(refused);
    expect((await gateway.send("GET /decisions/winner")).json).toMatchObject(refused);
    await restoreWinner(operator);
    expect((await gateway.must("PUT /decisions/winner", "bob")).json).toMatchObject({ value: "ada" });
    const calls = await deployment.callsOf(async () => {
      expect((await gateway.must("PUT /decisions/cached", "bob")).json).toMatchObject({ value: "bob" });
    });
    expect(calls.filter(({ by, port }) => by === "gateway" && port !== "acceptor")).toEqual([]);
  });

  it("[M17] replaces a set whose log works, but whose decisions were lost before it had inherited them", async () => {
    const { deployment, gateway } = await initialized();
    deployment.fate = (call) => (isOfType(call, "inherit") && call.message.includes('"decisions"') ? "lost" : 0);
    await gateway.must("POST /regions", { regions: elsewhere, epoch: 0 });
    expect((await gateway.send("POST /restore/acceptors")).status).toBe(503);
    for (const region of ["wnam", "enam"]) deployment.wipe(region);
    // The surviving replica's driver has read the decisions, and would deliver them until it gives up.
    await deployment.until(deployment.sleep(60_000));
    deployment.fate = () => 0;
    const operator = deployment.gateway("oc", elsewhere.join());
    await operator.must("PUT /kv/a", "2");
    expect((await operator.must("POST /restore/acceptors")).json).toMatchObject({ closed: true });
    await restoreWinner(operator);
    expect((await operator.must("GET /decisions/winner")).json).toMatchObject({ value: "ada" });
  });

  it("[M23] replaces the rows of a replica that has survived, which passes none of them on", async () => {
    const { deployment, gateway } = await initialized();
    await gateway.must("PUT /kv/b", "1");
    for (const region of ["enam", "weur"]) deployment.wipe(region);
    // The survivor hears of the restart only from the messages of its peers.
    const { context } = deployment.gateway("enam");
    const set = await deployment.until(forceSuccessor(context, first, encodeBatch(logTime(deployment.now), [], 1)));
    deployment.fate = ({ port, to }) => (to.region === "wnam" && port !== "acceptor" ? "lost" : 0);
    await deployment.until(tellReplicas(context, set ?? expect.fail("no set")));
    await deployment.pass(60_000);
    expect(deployment.replica("wnam").store.revision).toBe(3);
    deployment.fate = () => 0;
    await deployment.gateway("enam").must("PUT /kv/c", "1");
    await deployment.pass(2_000);
    expect(new Set(first.map((region) => deployment.replica(region).store.digest())).size).toBe(1);
    deployment.restart("wnam");
    expect((await gateway.must("GET /kv?prefix=&consistency=local")).json["keys"]).toMatchObject([{ key: "c" }]);
  });

  it("[M23] takes no slots from a replica of the old one", async () => {
    const { deployment, gateway } = await initialized();
    await gateway.must("PUT /kv/b", "1");
    for (const region of ["enam", "weur"]) deployment.wipe(region);
    const { context } = deployment.gateway("enam");
    const set = await deployment.until(forceSuccessor(context, first, encodeBatch(logTime(deployment.now), [], 1)));
    deployment.fate = ({ port, to }) => (to.region === "wnam" && port !== "acceptor" ? "lost" : 0);
    await deployment.until(tellReplicas(context, set ?? expect.fail("no set")));
    // A message of the old leader arrives late.
    const late = deployment.calls.find((call) => call.to.region === "enam" && isOfType(call, "learn")) ?? expect.fail();
    expect(await deployment.until(context.transport.call("peer", late.to, late.message, 1_000))).toContain(
      "not-leader",
    );
    expect(deployment.replica("enam").store.revision).toBe(1);
  });
});

it.each([1, 2, 3])(
  "[M20] changes among lost calls, restarts and lost storage lose no write (seed %d)",
  async (seed) => {
    const { deployment } = await initialized({ seed, trimming: { keptSlots: 3, step: 1 } });
    const random = seededRandom(seed);
    const pick = <Item>(items: readonly Item[]): Item =>
      items[Math.floor(random.next() * items.length)] ?? expect.fail();
    deployment.fate = () => (random.next() < 0.03 ? pick(["lost", "reply-lost", 700] as const) : 0);
    const writers = first.map((region) => {
      const gateway = deployment.gateway(region);
      return load(deployment, async (count) => gateway.start(`PUT /kv/${region}${count}`, "x"), 500);
    });
    let regions = first;
    for (let epoch = 0; epoch < 4; epoch += 1) {
      deployment.wipe(pick(regions));
      regions = pick([first, five, elsewhere, ["wnam", "eeur", "oc"]]);
      const request = { regions, epoch, id: "operator" };
      deployment.after(random.next() * 3_000, () => deployment.restart(pick(regions)));
      while ((await deployment.gateway(pick(first)).send("POST /regions", request)).status !== 200);
    }
    const written: (readonly Result[])[] = [];
    for (const stop of writers) written.push(await stop());
    deployment.fate = () => 0;
    const { json } = await deployment.gateway("enam").must("GET /kv?prefix=&limit=1000");
    const stored = new Map(
      (json["keys"] as readonly { key: string; version: number }[]).map((one) => [one.key, one.version]),
    );
    const wrong = written.flatMap((results, at) =>
      results.filter(({ status, json: { outcome } }, count) => {
        const version = stored.get(`${first[at]}${count}`) ?? 0;
        return status < 300 ? version !== 1 : version > (outcome === "unknown" ? 1 : 0);
      }),
    );
    expect(wrong).toEqual([]);
    expect(stored.size).toBeGreaterThan(10);
  },
);
