/** This version's gateway proposes to the acceptors of a release, which may know no early values (P13), and know no piggybacked prepares (F14). */
import { join } from "node:path";
import { describe, expect, it, type TestContext } from "vitest";
import { seededRandom } from "../../../../../src/support/random.ts";
import type * as codec from "../../../../../src/wire/acceptor-codec.ts";
import { objectName, type Transport } from "../../../../../workers/adapters/port.ts";
import type * as executor from "../../../../../workers/objects/acceptor/acceptor-executor.ts";
import { checkoutOf, isMissingRelease } from "../../../../released/checkout.ts";
import type { Release } from "../../../../released/versions.ts";
import { Deployment, first, Gateway, tripMs } from "../regions/deployment.ts";
import { post, votesIn } from "./observing.ts";

/** @returns what starts a gateway in wnam, whose calls to the acceptors of `regions` reach the release's own code. */
async function gatewaysBeside(
  release: Release,
  deployment: Deployment,
  regions: readonly string[],
  skip: TestContext["skip"],
): Promise<() => Gateway> {
  const checkout = await checkoutOf(release).catch((error: unknown) => {
    if (isMissingRelease(error)) skip(error.message);
    throw error;
  });
  const wire = (await import(join(checkout, "src/wire/acceptor-codec.ts"))) as typeof codec;
  const objects = (await import(join(checkout, "workers/objects/acceptor-executor.ts"))) as typeof executor;
  const { context } = deployment.gateway("wnam");
  const random = seededRandom(2);
  const acceptors = new Map<string, executor.AcceptorExecutor>();
  for (const region of regions) {
    const acceptor = new objects.AcceptorExecutor({
      sql: deployment.acceptorSql(region),
      random,
      object: objectName(context.address(region)),
      now: () => deployment.now,
      transaction: (work) => work(),
    });
    acceptors.set(region, acceptor);
  }
  const call: Transport["call"] = async (port, address, message, timeoutMs) => {
    const acceptor = port === "acceptor" ? acceptors.get(address.region) : undefined;
    if (acceptor === undefined) return context.transport.call(port, address, message, timeoutMs);
    await deployment.sleep(address.region === "wnam" ? 0 : tripMs);
    const decoded = wire.decodeAcceptorRequest(message);
    if (!decoded.ok) throw new Error(`${release} refuses a message: ${JSON.stringify(decoded.why)}`);
    const commits = acceptor.storage.counter;
    const reply = acceptor.receive(decoded.body);
    if (decoded.body.body.type === "identify") expect(acceptor.storage.counter, "commits after a query").toBe(commits);
    if (release !== "0.9.0" && message.includes('"early":{')) expect(reply.type).toBe("identity");
    return wire.encodeAcceptorReply(reply, deployment.now);
  };
  return () => new Gateway(deployment, { ...deployment.gateway("wnam").context, transport: { call } });
}

describe.each(["0.6.0", "0.8.0"] as const)("[P13] beside acceptors of %s", { tags: "long" }, (release) => {
  it.for([
    { regions: first, trips: 2 },
    { regions: ["enam", "weur"], trips: 2 },
    { regions: ["wnam", "weur"], trips: 1 },
  ])("in $regions, a proposal takes $trips round trips, and reaches every region", async (given, { skip }) => {
    const deployment = new Deployment();
    const newGateway = await gatewaysBeside(release, deployment, given.regions, skip);
    const gateway = newGateway();
    await gateway.must("PUT /decisions/a", "a");
    expect(await gateway.send("PUT /decisions/b", "b")).toMatchObject({ status: 201, tookMs: given.trips * tripMs });
    const group = ["c", "d"].map((id) => ({ id, value: id }));
    expect(await post(gateway, group)).toMatchObject([{ status: 201 }, { status: 201 }]);
    await deployment.pass(1_000);
    for (const region of first) expect(await votesIn(deployment, region)).toEqual(["a", "b", "c", "d"]);
  });
});

describe.each(["0.6.0", "0.9.0"] as const)("[F14] beside acceptors of %s", { tags: "long" }, (release) => {
  it.for([{ regions: first }, { regions: ["enam", "weur"] }, { regions: ["wnam"] }])(
    "in $regions, new gateways choose one value",
    async ({ regions }, { skip }) => {
      const deployment = new Deployment();
      const newGateway = await gatewaysBeside(release, deployment, regions, skip);
      await newGateway().must("PUT /decisions/a", "a");
      const alone = await newGateway().send("PUT /decisions/b", "b");
      expect(alone.status).toBe(201);
      expect(alone.tookMs).toBeLessThanOrEqual(3 * tripMs);
      const proposals = ["c", "d", "e"].map(async (value) => newGateway().start("PUT /decisions/c", value));
      const rivals = await deployment.until(Promise.all(proposals));
      const winners = rivals.filter(({ status }) => status === 201).map(({ json }) => json["value"]);
      expect(winners).toHaveLength(1);
      expect(rivals.map(({ json }) => json["value"])).toEqual(rivals.map(() => winners[0]));
      expect((await newGateway().must("GET /decisions/c")).json["value"]).toBe(winners[0]);
    },
  );
});
