/** The room of a body in the real routes, in virtual time. */
import { expect, it, onTestFinished } from "vitest";
import { Room, roomOf, withBodyBudget } from "../../../../workers/http/bodies/large-bodies.ts";
import { trafficOf } from "../../../support/gateway/http.ts";
import { lower } from "../../../support/lower-limits.ts";
import { Gateway, initialized, type Deployment } from "../features/regions/deployment.ts";

const value = "x".repeat(2_000);

/** Sends a request as the Worker's entry does, with a room for its body. */
async function post(deployment: Deployment, { context }: Gateway, path: string, body: object): Promise<Response> {
  const init = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(body) };
  const request = new Request(`http://synod.test/ns/n${path}`, init);
  const gateway = new Gateway(deployment, { ...context, client: { request, isAudited: false, address: () => null } });
  return withBodyBudget(
    request,
    () => ({ ...context, traffic: trafficOf(request) }),
    async () => gateway.fetch(request),
  );
}

it("[G41] a candidate that waits delays no other body", async () => {
  onTestFinished(lower({ laneWindowBytes: value.length }));
  const { deployment, gateway } = await initialized();
  await gateway.must("POST /elections/e", { value: "first", ttl: 60 });
  const other = new Room(gateway.context);
  const hasTurn = deployment.sleep(1_000).then(async () => other.turn(value.length));
  const [response] = await Promise.all([
    post(deployment, gateway, "/elections/e", { value, ttl: 60, wait: 4 }),
    hasTurn,
  ]);
  expect([response.status, other.waitedMs]).toEqual([409, 0]);
});

it("[G41] a report whose claim waits delays no other report", async () => {
  onTestFinished(lower({ laneWindowBytes: value.length }));
  const { deployment, gateway } = await initialized();
  const attempts = [{ id: "q:2-0", token: 3, done: value }];
  const began = deployment.now;
  const [waiting, other] = await Promise.all([
    post(deployment, gateway, "/attempts", { attempts, claim: { queue: "q", wait: 4 } }),
    deployment.sleep(1_000).then(async () => post(deployment, gateway, "/attempts", { attempts })),
  ]);
  expect([waiting.status, other.status]).toEqual([200, 200]);
  expect(deployment.now - began).toBeGreaterThanOrEqual(4_000);
});

it("[G41] a body keeps its room after a read, because it is not yet written", async () => {
  onTestFinished(lower({ laneWindowBytes: value.length }));
  const { deployment, gateway } = await initialized();
  const { context } = gateway;
  await gateway.must("PUT /kv/k", "v");
  const request = new Request("http://synod.test/ns/n/txn", { method: "POST", body: value });
  const own = new Gateway(deployment, { ...context, client: { request, isAudited: false, address: () => null } });
  const other = new Room(context);
  const handle = async (): Promise<void> => {
    await roomOf(request)?.turn(value.length);
    await own.fetch(new Request("http://synod.test/ns/n/kv/k"));
    void other.turn(value.length);
    await own.fetch(new Request("http://synod.test/ns/n/kv/k", { method: "PUT", body: "v" }));
  };
  await withBodyBudget(request, () => context, handle);
  expect(other.waitedMs).toBeGreaterThan(0);
});

it("[G41] a proposal has only the time that the wait of its body has left", async () => {
  const { deployment, gateway } = await initialized();
  await gateway.must("PUT /decisions/first", "v");
  const earlier = new Room({ ...gateway.context, traffic: "decisions" });
  await earlier.turn(3 * 1024 * 1024);
  deployment.after(2_000, () => earlier.release());
  deployment.fate = () => 60_000;
  const began = deployment.now;
  const response = await post(deployment, gateway, "/decisions", { proposals: [{ id: "d", value }] });
  expect(await response.text()).toContain("no-quorum");
  expect(deployment.now - began).toBeLessThan(5_000);
});
