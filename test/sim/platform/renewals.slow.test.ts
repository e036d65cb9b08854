/** Renewals that wait, through the public API of a whole cluster. */
import { expect, it, onTestFinished } from "vitest";
import { digestAtOnce, drawUuids, type HttpAnswer } from "../../support/gateway/http.ts";
import { World } from "../world.ts";
import { acquire } from "./owners.ts";
import { fewConnections, fleet, loop, removalBehindRenewal } from "./renewal-episodes.ts";
import { Stage, type Call } from "./stage.ts";

function staged(): Stage {
  for (const putBack of [digestAtOnce(), drawUuids(1)]) onTestFinished(putBack);
  return new Stage(new World(1));
}

const times = (count: number, ttl: number): readonly number[] => Array<number>(count).fill(ttl);

it.for(["nothing", "the replicas are evicted"] as const)(
  "[E7] [E8] [E14] [S11] a fleet keeps its leases with waiting renewals, disturbed by: %s",
  async (disturbance) => {
    const stage = staged();
    await fleet(stage, disturbance);
    expect(stage.world.counts["renewal-waited"]).toBeGreaterThan(10);
  },
);

it("[E9] a client that renews 20 leases one after the other keeps them", async () => loop(staged(), times(20, 10)));

it("[E9] long leases in a loop do not starve a short one", async () => loop(staged(), [9, ...times(14, 300)]));

it("[E9] a client with few connections keeps a short lock beside long leases", async () => fewConnections(staged(), 3));

it("[E8] a removal does not pass a waiting registration", async () => removalBehindRenewal(staged()));

/** Sends a request right after a batch. */
async function timed(stage: Stage, call: Call, header: string | null) {
  await stage.call({ method: "PUT", path: "/kv/before", body: {} });
  const [began, slots] = [stage.world.now, stage.chosen.slots];
  const answers: (HttpAnswer | null)[] = [];
  const headers = header === null ? {} : { "Synod-Renewal": header };
  stage.send("weur", { ...call, headers }, (answer) => answers.push(answer));
  await stage.passUntil(() => answers.length > 0, 5_000, 10);
  const { status, text } = answers[0] ?? { status: 0, text: "" };
  return { status, text, waited: stage.world.now - began > 600, slots: stage.chosen.slots - slots };
}

const instance = { address: "10.0.0.1", port: 80, ttl: 60, checks: [{ id: "beat", kind: "ttl", ttl: 60 }] };
const registration = { method: "PUT", path: "/services/web/a", body: instance };
const heartbeat = { method: "PUT", path: "/services/web/a/checks/beat", body: { status: "passing" } };
const registered = (call: Call) => async (stage: Stage) => {
  await stage.call(registration);
  await stage.call(heartbeat);
  return call;
};

const renewals: Readonly<Record<string, (stage: Stage) => Promise<Call>>> = {
  ...Object.fromEntries(
    (["plain", "lock", "election", "instance", "session"] as const).map((kind) => [
      kind,
      async (stage: Stage) => (await acquire(stage, kind, 60)).renewal,
    ]),
  ),
  registration: registered(registration),
  heartbeat: registered(heartbeat),
  "Consul's heartbeat": async (stage) => {
    const body = { Name: "web", Check: { CheckID: "beat", TTL: "60s", Status: "passing" } };
    await stage.call({ method: "PUT", path: "/v1/agent/service/register", body });
    return { method: "PUT", path: "/v1/agent/check/pass/beat" };
  },
  "session with a lock-delay": async (stage) => {
    const { ID } = await stage.call({ method: "PUT", path: "/v1/session/create", body: { TTL: "30s" } });
    return { method: "PUT", path: `/v1/session/renew/${String(ID)}` };
  },
  "etcd's keep-alive": async (stage) => {
    const { lease } = await acquire(stage, "plain", 60);
    return { method: "POST", path: "/v3/lease/keepalive", body: { ID: lease } };
  },
};

it.for(Object.entries(renewals))("[E10] a renewal waits only if its client asks: %s", async ([, prepare]) => {
  const stage = staged();
  const call = await prepare(stage);
  expect(await timed(stage, call, "wait")).toMatchObject({ status: 200, waited: true, slots: 1 });
  expect(await timed(stage, call, null)).toMatchObject({ status: 200, waited: false, slots: 1 });
});

it("[E10] other writes ignore the header, and a renewal refuses an unknown value", async () => {
  const stage = staged();
  const { renewal } = await acquire(stage, "plain", 60);
  const put = { method: "PUT", path: "/kv/before", body: {} };
  expect(await timed(stage, put, "later")).toMatchObject({ status: 200, waited: false });
  const refused = await timed(stage, renewal, "later");
  expect([refused.status, refused.slots, refused.text]).toEqual([400, 0, expect.stringContaining("wait or now")]);
});

it("[E10] keep-alives that arrive together share a batch, and each gets its response", async () => {
  const stage = staged();
  for (const id of ["1", "2"])
    await stage.call({ method: "POST", path: "/leases", body: { id, ttl: 60 * Number(id) } });
  const body = '{"ID":"2"}{"ID":"9"}{"ID":"1"}{"ID":"wrong"}{"ID":"2"}';
  const { text, slots } = await timed(stage, { method: "POST", path: "/v3/lease/keepalive", body }, null);
  const results = text
    .trim()
    .split("\n")
    .map((line) => (JSON.parse(line) as { result: { ID: string; TTL?: string } }).result);
  expect([slots, ...results.map(({ ID, TTL }) => [ID, TTL])]).toEqual([1, ["2", "120"], ["9", undefined], ["1", "60"]]);
});

it("[E10] only the first message of a keep-alive stream waits", async () => {
  const stage = staged();
  const { lease } = await acquire(stage, "plain", 60);
  const chunks = Array.from({ length: 5 }, () => new TextEncoder().encode(`{"ID":"${lease}"}`));
  const body = new ReadableStream<Uint8Array>({
    start: (controller) => [...chunks.map((chunk) => controller.enqueue(chunk)), controller.close()],
  });
  const began = stage.world.now;
  expect(await timed(stage, { method: "POST", path: "/v3/lease/keepalive", body }, "wait")).toMatchObject({
    slots: 5,
    waited: true,
  });
  expect(stage.world.now - began).toBeLessThan(3_000);
});
