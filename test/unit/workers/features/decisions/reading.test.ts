/** Lists of decisions, waiting reads, and the gateways' caches. Times are virtual. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { utf8 } from "../../../../../src/support/bytes.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { lookUp } from "../../../../../workers/features/decisions/decisions.ts";
import { inNamespace } from "../../../../../workers/replica-client/system.ts";
import { lower } from "../../../../support/lower-limits.ts";
import { Deployment, first, Gateway, isOfType, tripMs } from "../regions/deployment.ts";
import { decideEach, hanging, idsOf, votesIn, warmed, warmGateway, type Item } from "./observing.ts";

async function pagesOf(
  gateway: Gateway,
  prefix: string,
  limit: number,
  after?: string,
): Promise<readonly (readonly unknown[])[]> {
  const [query, pages] = [new URLSearchParams({ prefix, limit: String(limit) }), new Array<unknown[]>()];
  if (after !== undefined) query.set("after", after);
  for (;;) {
    const { json } = await gateway.must(`GET /decisions?${query.toString()}`);
    const { decisions, cursor } = json as { decisions: Item[]; cursor: string | null };
    pages.push(decisions.map(({ id }) => id));
    if (cursor === null) return pages;
    query.set("cursor", cursor);
  }
}

describe("[P12] a list", () => {
  it("has exactly the ids with the prefix, also the prefix itself", async () => {
    const { gateway } = await warmed();
    const ids = [
      "a",
      `a${"\u{10FFFF}".repeat(63)}`,
      "b",
      "b/1",
      "b/2",
      "b😀",
      "c",
      "x".repeat(256),
      "\ud7ff",
      "\ue000",
      "😀",
    ];
    await decideEach(gateway, ids);
    for (const prefix of ["", "b/", "bb", "\0", "\u0001", ...ids])
      expect((await pagesOf(gateway, prefix, 3)).flat()).toEqual(ids.filter((id) => id.startsWith(prefix)));
    expect(await pagesOf(gateway, "b", 2)).toEqual([
      ["b", "b/1"],
      ["b/2", "b😀"],
    ]);
  });

  it("begins after any text, and stays within its prefix", async () => {
    const { gateway } = await warmed();
    const ids = ["a", "a/1", "b", "b/1", "b/2", "b/3", "b/\ue000", "b/😀", "c", "\ue000", "😀"];
    await decideEach(gateway, ids);
    for (const prefix of ["", "b", "b/", "\ue000", "😀"]) {
      for (const after of ["", "b/11", "b/1\0", "b0", "z", ...ids]) {
        const later = ids.filter((id) => id.startsWith(prefix) && Buffer.compare(utf8(id), utf8(after)) > 0);
        expect((await pagesOf(gateway, prefix, 2, after)).flat(), `${prefix} after ${after}`).toEqual(later);
      }
    }
  });

  it("has the decisions that the answering majority does not prove", async () => {
    const { deployment, gateway } = await warmed();
    deployment.fate = (call) => (call.to.region === "enam" || isOfType(call, "missed") ? "lost" : 0);
    await decideEach(gateway, idsOf(200));
    deployment.fate = hanging("weur");
    expect((await pagesOf(gateway, "", 1000)).flat()).toEqual(idsOf(200));
  });

  it("[Y1] is refused by a gateway that learns of a restart only from the acceptors' replies", async () => {
    const { deployment, gateway } = await warmed();
    for (const region of ["wnam", "enam"]) deployment.wipe(region);
    await deployment.gateway("weur").must("POST /restore/acceptors");
    expect((await gateway.send("GET /decisions")).json["code"]).toBe("awaits-restore");
  });

  it("of an unused namespace is empty, and refuses the cursor of another list", async () => {
    const gateway = new Deployment().gateway("wnam");
    expect(await pagesOf(gateway, "", 1)).toEqual([[]]);
    await decideEach(gateway, ["a", "b"]);
    const cursor = String((await gateway.must("GET /decisions?limit=1")).json["cursor"]);
    expect((await gateway.send(`GET /decisions?prefix=b&cursor=${cursor}`)).json["code"]).toBe("invalid-cursor");
  });
});

it.each(["/decisions", "/decisions/d"])("[C1] [P12] GET %s completes a lone vote before it shows it", async (path) => {
  const { deployment, gateway } = await warmed();
  deployment.fate = (call) => (call.to.region !== "wnam" && isOfType(call, "accept") ? "lost" : 0);
  await gateway.send("PUT /decisions/d", "lone");
  deployment.fate = hanging("weur");
  expect(JSON.stringify((await gateway.must(`GET ${path}`)).json)).toContain("lone");
  expect(await votesIn(deployment, "enam")).toHaveLength(1);
});

describe("[P9] waiting reads", () => {
  it.each([false, true])("share their calls, and end with the votes (a region hangs: %s)", async (hangs) => {
    const { deployment, gateway } = await warmed();
    const proposer = await warmGateway(deployment, "enam");
    if (hangs) deployment.fate = hanging("weur");
    const ended: unknown[] = [];
    const calls = await deployment.callsOf(async () => {
      for (let count = 0; count < 20; count += 1)
        void lookUp(gateway.context, "d", { until: deployment.now + 60_000 }).then((found) =>
          ended.push(found?.decided.proposal.value),
        );
      await deployment.pass(30_000);
    });
    expect([calls.length, ended]).toEqual([6, []]);
    await proposer.must("PUT /decisions/d", "v");
    await deployment.pass(tripMs);
    expect(ended).toEqual(Array.from({ length: 20 }, () => utf8("v")));
  });

  it("of two namespaces for the same id each get their own decision", async () => {
    const { deployment, gateway } = await warmed();
    const other = new Gateway(deployment, inNamespace(gateway.context, "other"));
    await other.must("PUT /decisions/first", "v");
    const waits = [gateway, other].map(async (one) => one.start("GET /decisions/d?wait=60"));
    await deployment.pass(1_000);
    await gateway.must("PUT /decisions/d", "ours");
    await other.must("PUT /decisions/d", "theirs");
    const results = await deployment.until(Promise.all(waits));
    expect(results.map(({ json }) => json["value"])).toEqual(["ours", "theirs"]);
  });

  it("each keep their own time", async () => {
    const { deployment, gateway } = await warmed();
    const waits = [3, 1, 7].map(async (seconds) => gateway.start(`GET /decisions/d?wait=${seconds}`));
    const results = await deployment.until(Promise.all(waits));
    expect(results.map(({ status, tookMs }) => [status, Math.floor(tookMs / 1000)])).toEqual([
      [404, 3],
      [404, 1],
      [404, 7],
    ]);
  });

  it("free their place at the acceptors when they end", async () => {
    onTestFinished(lower({ heldInquiries: 1 }));
    const { deployment, gateway } = await warmed();
    const wait = async () => deployment.callsOf(async () => gateway.send("GET /decisions/d?wait=10"));
    expect([(await wait()).length, (await wait()).length]).toEqual([6, 6]);
  });

  it("poll ever more slowly if the acceptors hold no more, but a new one reads at once", async () => {
    onTestFinished(lower({ heldInquiries: 0 }));
    const { deployment, gateway } = await warmed();
    const calls = await deployment.callsOf(async () => gateway.send("GET /decisions/d?wait=60"));
    expect(calls.length).toBeLessThanOrEqual(36);
    const wait = async (): Promise<number> => {
      const began = deployment.now;
      expect(await lookUp(gateway.context, "d", { until: began + 60_000 })).not.toBeNull();
      return deployment.now - began;
    };
    const early = wait();
    await deployment.pass(25_000);
    await deployment.gateway("enam").must("PUT /decisions/d", "v");
    expect(await deployment.until(wait())).toBeLessThan(1_000);
    expect(await deployment.until(early)).toBeLessThan(1.5 * 26_000);
  });

  it("end in time, also while they poll slowly", async () => {
    onTestFinished(lower({ heldInquiries: 0 }));
    const { deployment, gateway } = await warmed();
    for (const waitMs of [40_000, 50_000]) {
      const until = deployment.now + waitMs;
      expect(await deployment.until(lookUp(gateway.context, "d", { until }))).toBeNull();
      expect(deployment.now - until).toBeLessThan(1_000);
    }
  });

  it("are still held if only one acceptor holds nothing", async () => {
    const { deployment, gateway } = await warmed();
    deployment.holdingNothing.add("weur");
    expect(await deployment.callsOf(async () => gateway.send("GET /decisions/d?wait=60"))).toHaveLength(12);
  });

  it.each([0, 15_000])(
    "learn the value soon after two regions were away for %i ms, while the third hangs",
    async (awayMs) => {
      const { deployment, gateway } = await warmed();
      const proposer = await warmGateway(deployment, "enam");
      // The calls that two restarting acceptors hold fail in turn.
      const { transport } = gateway.context;
      const restartsAt: Record<string, number> = { wnam: deployment.now + 2_000, enam: deployment.now + 3_000 };
      const call: typeof transport.call = async (...sent) => {
        const leftMs = (restartsAt[sent[1].region] ?? -Infinity) - deployment.now;
        if (leftMs > 0) return deployment.sleep(leftMs).then(() => null);
        return leftMs > -awayMs ? null : transport.call(...sent);
      };
      deployment.fate = hanging("weur");
      const waiting = lookUp({ ...gateway.context, transport: { call } }, "d", { until: deployment.now + 60_000 });
      const calls = await deployment.callsOf(async () => deployment.pass(3_000 + awayMs));
      expect(calls.filter((one) => isOfType(one, "prepare"))).toEqual([]);
      await proposer.must("PUT /decisions/d", "v");
      const chosenAt = deployment.now;
      expect((await deployment.until(waiting))?.decided.proposal.value).toEqual(utf8("v"));
      expect(deployment.now - chosenAt).toBeLessThan(1_500);
    },
  );

  it("do not report 404 without a majority", async () => {
    const { deployment, gateway } = await warmed();
    deployment.down.add("enam").add("weur");
    expect((await gateway.send("GET /decisions/d?wait=2")).json["code"]).toBe("no-quorum");
  });

  it("outlast the initialization and a change of the acceptors", async () => {
    const deployment = new Deployment();
    const [gateway, ended] = [deployment.gateway("wnam"), new Array<unknown>()];
    void lookUp(deployment.gateway("weur").context, "d", { until: deployment.now + 60_000 }).then((found) =>
      ended.push(found?.decided.proposal.value),
    );
    await deployment.pass(2_000);
    await gateway.must("PUT /kv/a", "1");
    await deployment.pass(2_000);
    await gateway.change(first);
    await gateway.must("PUT /decisions/d", "v");
    await deployment.pass(2_000);
    expect(ended).toEqual([utf8("v")]);
  });
});

describe("[P11] a cached decision", () => {
  it("needs no call at first, and later a confirmation that writes nothing", async () => {
    const { deployment, gateway } = await warmed();
    const again = async () => deployment.callsOf(async () => gateway.must("PUT /decisions/d", "v"));
    await again();
    expect(await again()).toEqual([]);
    await deployment.pass(limits.decisions.confirmedMs);
    expect((await again()).map((call) => isOfType(call, "identify"))).toEqual([true, true, true]);
    expect(await again()).toEqual([]);
  });

  it("takes none of the app's subrequests", async () => {
    const subrequest = vi.fn<() => Promise<undefined>>(async () => undefined);
    vi.stubGlobal("caches", { default: { match: subrequest, put: subrequest } }).stubGlobal("fetch", subrequest);
    onTestFinished(() => void vi.unstubAllGlobals());
    const { deployment, gateway } = await warmed();
    await decideEach(gateway, idsOf(30));
    const reader = deployment.gateway("enam");
    for (const id of idsOf(30)) await reader.must(`GET /decisions/${id}`);
    expect(subrequest).not.toHaveBeenCalled();
  });

  it("counts as confirmed from the sending of a call, and not from its late reply", async () => {
    const { deployment, gateway } = await warmed();
    deployment.fate = () => 1_000;
    await gateway.must("PUT /decisions/d", "v");
    await deployment.pass(limits.decisions.confirmedMs - 500);
    expect(await deployment.callsOf(async () => gateway.must("PUT /decisions/d", "v"))).toHaveLength(3);
  });

  it("is returned by a gateway that is cut off", async () => {
    const { deployment, gateway } = await warmed();
    await gateway.must("PUT /decisions/d", "v");
    await deployment.pass(60_000);
    deployment.fate = () => 60_000;
    expect((await gateway.must("GET /decisions/d")).json["value"]).toBe("v");
  });

  it.each(["GET", "PUT"])("is not returned to a %s after a recovery has lost it", async (method) => {
    const { deployment, gateway } = await warmed();
    deployment.fate = ({ to }) => (to.region === "weur" ? "lost" : 0);
    await gateway.must("PUT /decisions/d", "lost");
    await deployment.pass(tripMs);
    for (const region of ["wnam", "enam"]) deployment.wipe(region);
    deployment.fate = () => 0;
    const operator = deployment.gateway("weur");
    await operator.must("POST /restore/acceptors");
    // As if the lost set had been confirmed just before its restart.
    const known = gateway.context.memory.sets.get(gateway.context);
    for (const region of first) known?.confirmedAt.set(region, deployment.now - tripMs);
    await operator.must("PUT /restore/staged/r", { revision: 2, logTime: 0, replace: true });
    await operator.must("POST /restore/staged/r/finish", { pages: 0 });
    expect((await operator.must("PUT /decisions/d", "new")).status).toBe(201);
    expect((await gateway.must(`${method} /decisions/d`, method === "PUT" ? "v" : undefined)).json["value"]).toBe(
      "new",
    );
  });

  it("is forgotten after all regions have lost their storage", async () => {
    const { deployment, gateway } = await warmed();
    await gateway.must("PUT /decisions/d", "lost");
    for (const region of first) deployment.wipe(region);
    await deployment.pass(limits.decisions.confirmedMs);
    expect((await gateway.send("GET /decisions/d")).status).toBe(404);
    expect((await gateway.must("PUT /decisions/d", "new")).status).toBe(201);
  });
});
