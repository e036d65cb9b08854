/** Which objects a gateway wakes. `test/sim/gray/quiet-app.slow.test.ts` tests the times. */
import { expect, it } from "vitest";
import { limits } from "../../../../src/support/limits.ts";
import { readRevision } from "../../../../workers/replica-client/reads.ts";
import type { Transport } from "../../../../workers/adapters/port.ts";
import { elsewhere, initialized } from "../features/regions/deployment.ts";

it("[L37] a gateway that knows a later set wakes the acceptors of that set", async () => {
  const { deployment, gateway } = await initialized();
  const change = { regions: elsewhere, epoch: 0, id: "operator" };
  while ((await gateway.must("POST /regions", change)).json["state"] === "loading");
  await gateway.must("PUT /decisions/d", "v");
  await deployment.pass(2 * limits.gateway.quietMs);
  const { context } = gateway;
  const woken: object[] = [];
  const call: Transport["call"] = async (port, address, ...rest) => {
    if (port === "acceptor") woken.push(address);
    return context.transport.call(port, address, ...rest);
  };
  await deployment.until(
    readRevision({ ...context, wakesObjects: true, transport: { call } }, { type: "linearizable" }),
  );
  const plan = context.memory.sets.get(context)?.current.plan;
  expect(woken).toMatchObject(elsewhere.toSorted().map((region) => ({ region, plan })));
});
