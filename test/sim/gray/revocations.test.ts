/** A token is revoked while the nearest replica still believes that its state is young. Time is virtual. */
import { beforeEach, expect, it } from "vitest";
import { digestAtOnce } from "../../support/gateway/http.ts";
import type { GatewayNode } from "../nodes/gateway-node.ts";
import { calls, home, QuietApp, type Call } from "./quiet-app.ts";

beforeEach(digestAtOnce);

/** The region of the gateways, and of the replica that misses the revocation. */
const far = "weur";
const promisedMs = 10_000;

const renewal: Call = {
  method: "PUT",
  path: "/services/web/b",
  headers: { "content-type": "application/json", "synod-renewal": "now" },
  body: JSON.stringify({ address: "127.0.0.1", port: 8081, ttl: 600 }),
};

/** A gateway that knows the token. Its record has ended, so its next renewal waits for a routine check. */
async function knowingGateway(app: QuietApp): Promise<GatewayNode> {
  const gateway = app.newGateway(far);
  await app.msOf(renewal, gateway);
  await app.world.run(promisedMs);
  return gateway;
}

/** The far replica confirms its state, meets `fault`, and hears nothing of the revocation. @returns when that ended. */
async function revokeUnnoticed(app: QuietApp, fault: () => void = () => undefined): Promise<number> {
  await app.msOf(calls.lookup, app.newGateway(far));
  app.system.replica(far).fromPeer = () => undefined;
  fault();
  await app.finish(async () => app.send(home, `DELETE /tokens/${app.token.id}`));
  return app.world.now;
}

const faults: Readonly<Record<string, (app: QuietApp) => void>> = {
  "is healthy": () => undefined,
  "is cut off": ({ cluster }) => {
    for (const other of cluster.regions.filter((region) => region !== far)) {
      cluster.network.cut(far, other, "objects");
      cluster.network.cut(other, far, "objects");
    }
  },
  "is paused": ({ system, world }) => {
    const { hang } = system.replica(far);
    hang.begin();
    world.after(5_000, () => hang.end());
  },
  "is replaced": ({ system }) => system.replica(far).replace(20_000),
  "has a clock that stands still": ({ system }) => system.replica(far).clock.freeze(),
  "has a clock that is set back": ({ system, world }) =>
    world.after(4_000, () => system.replica(far).clock.setBack(4_000)),
};

it.each(Object.entries(faults))(
  "[Z11] [R18] a token stops in 10 s if the replica that misses it %s",
  async (_, fault) => {
    const app = await QuietApp.deployed();
    const checks: { readonly afterMs: number; readonly gateway: GatewayNode }[] = [];
    for (const afterMs of [800, 4_900, 9_000]) checks.push({ afterMs, gateway: await knowingGateway(app) });
    await revokeUnnoticed(app, () => fault(app));

    const statuses = await app.finish(async () =>
      Promise.all(
        checks.map(async ({ afterMs, gateway }) => {
          const early = app.driver.pause(afterMs).then(async () => app.ask(renewal, gateway));
          await app.driver.pause(promisedMs);
          const { status } = await app.ask(renewal, gateway);
          await early;
          return status;
        }),
      ),
    );
    expect(statuses, "[Z11] answers 10 s after the revocation").toEqual([401, 401, 401]);
  },
);

it("[Z36] [Z37] only a renewal takes the old state, although other requests have its header too", async () => {
  const statusOf = async (call: Call, isKnown: boolean): Promise<number> => {
    const app = await QuietApp.deployed();
    const gateway = isKnown ? await knowingGateway(app) : app.newGateway(far);
    await revokeUnnoticed(app);
    return (await app.finish(async () => app.ask(call, gateway))).status;
  };
  expect({
    renewal: await statusOf(renewal, true),
    atNewGateway: await statusOf(renewal, false),
    proposal: await statusOf({ ...calls.proposal, headers: { "synod-renewal": "wait" } }, true),
  }).toEqual({ renewal: 200, atNewGateway: 401, proposal: 401 });
});

it("[Z3] [Z39] a wait ends in 10 s if the majority is lost after the nearest replica has learned of the revocation", async () => {
  const app = await QuietApp.deployed();
  const gateway = await knowingGateway(app);
  const { index } = await app.finish(async () => app.send<{ index: number }>(home, "GET /services/web"));
  const revokedAt = await revokeUnnoticed(app);
  await app.world.run(800);

  const { status } = await app.finish(async () => {
    await app.ask(renewal, gateway);
    const waiting = app.ask({ method: "GET", path: `/services/web?index=${index}&wait=60` }, gateway);
    // The barrier of this first check brings the revocation to the replica.
    await app.ask(calls.lookup, app.newGateway(far));
    for (const { hang } of app.system.acceptors.values()) hang.begin();
    return waiting;
  });
  expect(status).toBe(401);
  expect(app.world.now - revokedAt, "[Z39] the end of the wait").toBeLessThanOrEqual(promisedMs);
});

// A barrier then takes about as long as a check waits for it, so the first check after a routine check is late.
it.each([1_880, 1_890, 1_900])("[Z3] [Z39] a wait ends in 10 s if acceptors answer %d ms late", async (lateMs) => {
  const app = await QuietApp.deployed(1);
  const gateway = await knowingGateway(app);
  const { index } = await app.finish(async () => app.send<{ index: number }>(home, "GET /services/other"));
  await app.msOf(renewal, gateway);
  const waiting = app.ask({ method: "GET", path: `/services/other?index=${index}&wait=60` }, gateway);
  const revokedAt = await revokeUnnoticed(app);

  for (const acceptor of app.system.acceptors.values()) {
    const receive = acceptor.receive.bind(acceptor);
    acceptor.receive = (message, answer) => receive(message, (reply) => app.world.after(lateMs, () => answer(reply)));
  }
  const { status } = await app.finish(async () => waiting);
  expect(app.world.now - revokedAt, "[Z39] the end of the slow wait").toBeLessThanOrEqual(promisedMs);
  expect(status).toBe(401);
});
