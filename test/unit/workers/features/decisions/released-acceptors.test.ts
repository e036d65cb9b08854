/** This version's gateway proposes to the acceptors of a release, which know no early values (P13). */
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { seededRandom } from "../../../../../src/support/random.ts";
import type * as codec from "../../../../../src/wire/acceptor-codec.ts";
import { objectName, type Transport } from "../../../../../workers/adapters/port.ts";
import type * as executor from "../../../../../workers/objects/acceptor-executor.ts";
import { checkoutOf, isMissingRelease } from "../../../../released/checkout.ts";
import type { Release } from "../../../../released/versions.ts";
import { Deployment, first, Gateway, tripMs } from "../regions/deployment.ts";
import { post, votesIn } from "./observing.ts";

/** @returns a gateway in wnam whose calls to the acceptors of `regions` reach the release's own code. */
async function gatewayBeside(release: Release, deployment: Deployment, regions: readonly string[]): Promise<Gateway> {
  const checkout = await checkoutOf(release);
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
    if (message.includes('"early":{')) expect(acceptor.storage.counter, "commits after an early value").toBe(commits);
    return wire.encodeAcceptorReply(reply, deployment.now);
  };
  return new Gateway(deployment, { ...context, transport: { call } });
}

describe.each(["0.6.0", "0.8.0"] as const)("[P13] beside acceptors of %s", { tags: "long" }, (release) => {
  it.for([
    { regions: first, trips: 2 },
    { regions: ["enam", "weur"], trips: 2 },
    { regions: ["wnam", "weur"], trips: 1 },
  ])("in $regions, a proposal takes $trips round trips, and reaches every region", async (given, { skip }) => {
    const deployment = new Deployment();
    const gateway = await gatewayBeside(release, deployment, given.regions).catch((error: unknown) => {
      if (isMissingRelease(error)) skip(error.message);
      throw error;
    });
    await gateway.must("PUT /decisions/a", "a");
    expect(await gateway.send("PUT /decisions/b", "b")).toMatchObject({ status: 201, tookMs: given.trips * tripMs });
    const group = ["c", "d"].map((id) => ({ id, value: id }));
    expect(await post(gateway, group)).toMatchObject([{ status: 201 }, { status: 201 }]);
    await deployment.pass(1_000);
    for (const region of first) expect(await votesIn(deployment, region)).toEqual(["a", "b", "c", "d"]);
  });
});
