import { expect, it } from "vitest";
import type { ClaimJson, JobJson } from "../../../src/client/json-types.ts";
import { expectProblem, freshNamespace, get, jsonIn, postJson, put, putJson, send, until } from "../../runtime/api.ts";
import { consul, consulError, newSession, putText } from "./compat/consul/client.ts";
import { b64, etcdError, post } from "./compat/etcd/client.ts";

const bytes = 1_000_000;
const storageOf = async (ns: string) => (await jsonIn(await get(`${ns}/status`)))["storage"];

async function limited(): Promise<string> {
  const ns = freshNamespace();
  expect(await jsonIn(await putJson(`${ns}/quota`, { bytes }))).toEqual({
    quotaBytes: bytes,
    default: false,
    decisions: true,
    revision: 2,
  });
  return ns;
}

async function fill(add: (at: number) => Promise<Response>): Promise<void> {
  for (let at = 0; at < 200; at += 1) {
    const response = await add(at);
    if (response.status === 507) return expectProblem(response, 507, "quota-exceeded", "not-applied");
    await response.body?.cancel();
  }
  throw new Error("the quota was not reached");
}

async function compactUntilWritable(ns: string): Promise<void> {
  const { revision } = await jsonIn(await get(`${ns}/quota`));
  expect((await postJson(`${ns}/compaction`, { revision })).status).toBe(200);
  await until("the space is free", async () => (JSON.stringify(await storageOf(ns)).includes('"ok"') ? true : null));
  expect((await put(`${ns}/kv/after`, "1")).status).toBe(201);
}

it("[O3] beyond the quota every API refuses new data, and everything else goes on", async () => {
  const ns = await limited();
  const { id: lease } = await jsonIn(await postJson(`${ns}/leases`, { ttl: 600 }));
  const { token } = await jsonIn(await postJson(`${ns}/locks/l`, { ttl: 600 }));
  const session = await newSession(ns, { TTL: "600s" });
  await consul("PUT", `${ns}/v1/kv/held?acquire=${session}`, "x");
  const instance = { address: "10.0.0.1", port: 80, checks: [{ kind: "ttl", id: "alive", ttl: 600 }] };
  expect((await putJson(`${ns}/services/web/a`, instance)).status).toBe(201);
  await postJson(`${ns}/queues/q/jobs`, { jobs: [{ data: 1 }] });
  const first = async () => put(`${ns}/kv/first`, "1", { "idempotency-key": "first" });
  await first();
  await fill(async () => put(`${ns}/kv/big`, new Uint8Array(100_000)));

  expect(await etcdError(await post(`${ns}/v3/kv/put`, { key: b64("a") }))).toEqual([
    429,
    8,
    "etcdserver: mvcc: database space exceeded",
  ]);
  expect(await consulError(await putText(`${ns}/v1/kv/a`, "1"))).toEqual([
    507,
    expect.stringContaining("its quota is 1 MB"),
  ]);
  await expectProblem(
    await postJson(`${ns}/queues/q/jobs`, { jobs: [{ data: 2 }] }),
    507,
    "quota-exceeded",
    "not-applied",
  );
  await expectProblem(await putJson(`${ns}/services/web/b`, instance), 507, "quota-exceeded", "not-applied");
  const operations = [{ put: { key: "a", value: "1" } }, { delete: { key: "a" } }];
  expect(await jsonIn(await postJson(`${ns}/batch`, { operations }))).toMatchObject({
    results: [{ status: 507 }, { status: 200 }],
  });
  expect(await jsonIn(await get(`${ns}/status`))).toMatchObject({
    storage: { quotaBytes: bytes, state: "exceeded" },
    warnings: expect.arrayContaining([expect.stringContaining("writes that add data are refused")]) as unknown,
  });

  const { jobs } = await (
    await postJson(`${ns}/queues/q/claims`, {})
  ).json<{ jobs: readonly { id: string; token: number }[] }>();
  const others = [
    await first(),
    await get(`${ns}/kv/first`),
    await postJson(`${ns}/attempts`, { attempts: jobs.map((job) => ({ id: job.id, token: job.token, done: "out" })) }),
    await send("PUT", `${ns}/leases/${String(lease)}`),
    await send("PUT", `${ns}/locks/l/${String(token)}`),
    await send("DELETE", `${ns}/locks/l/${String(token)}`),
    await putJson(`${ns}/services/web/a/checks/alive`, { status: "passing" }),
    await putText(`${ns}/v1/session/renew/${session}`),
    await putText(`${ns}/v1/kv/held?release=${session}`),
    await putText(`${ns}/v1/session/destroy/${session}`),
    await send("DELETE", `${ns}/kv/big`),
  ];
  expect(others.map(({ status }) => status)).toEqual([201, ...others.slice(1).map(() => 200)]);
  await compactUntilWritable(ns);
});

it("[O5] jobs count, and deleting them frees their space", async () => {
  const ns = await limited();
  await fill(async () => postJson(`${ns}/queues/q/jobs`, { jobs: [{ data: "x".repeat(50_000) }] }));
  expect((await send("DELETE", `${ns}/queues/q`)).status).toBe(200);
  await compactUntilWritable(ns);
});

it("[J60] stacks count, and beyond the quota a failure is stored without its stack", async () => {
  const ns = await limited();
  await putJson(`${ns}/queues/q`, { lease: 600 });
  await postJson(`${ns}/queues/q/jobs`, { jobs: Array(300).fill({}) });
  const jobs: ClaimJson["jobs"][number][] = [];
  while (jobs.length < 300)
    jobs.push(...(await (await postJson(`${ns}/queues/q/claims`, { max: 100 })).json<ClaimJson>()).jobs);
  const failed = { message: "no", stack: "x".repeat(4000), retry: false };
  const fail = async (some: ClaimJson["jobs"], more: object = {}): Promise<unknown> => {
    const attempts = some.map(({ id, token }) => ({ id, token, failed }));
    expect((await postJson(`${ns}/attempts`, { attempts, ...more })).status).toBe(200);
    return (await (await get(`${ns}/jobs/${some[0]?.id}`)).json<JobJson>()).history?.map((one) => one.stack?.length);
  };
  expect(await storageOf(ns)).toMatchObject({ state: "ok" });
  expect(await fail(jobs.slice(0, 200))).toEqual([4000]);
  expect(await storageOf(ns)).toMatchObject({ state: "exceeded" });
  expect(await fail(jobs.slice(200, 250))).toEqual([undefined]);
  expect(await fail(jobs.slice(250), { claim: { queue: "q" } })).toEqual([undefined]);
});

it("a higher quota takes effect at once, and a tiny one is refused", async () => {
  const ns = await limited();
  await fill(async (at) => put(`${ns}/kv/${at}`, new Uint8Array(200_000)));
  const { usedBytes, ...rest } = await jsonIn(await get(`${ns}/quota`));
  expect([Number(usedBytes) >= bytes, rest]).toMatchObject([true, { quotaBytes: bytes, default: false }]);
  expect(await jsonIn(await send("DELETE", `${ns}/quota`))).toMatchObject({ quotaBytes: 9_000_000_000, default: true });
  expect((await put(`${ns}/kv/a`, "1")).status).toBe(201);
  await expectProblem(await putJson(`${ns}/quota`, { bytes: bytes - 1 }), 400, "invalid-body", "not-applied");
});

it("[O10] the quota shows the size of decisions, and its option can be set in a full namespace", async () => {
  const ns = await limited();
  await fill(async () => put(`${ns}/kv/big`, new Uint8Array(100_000)));
  expect(await jsonIn(await get(`${ns}/quota`))).toMatchObject({ decisionBytes: 0 });
  expect((await putJson(`${ns}/quota`, { bytes, decisions: true })).status).toBe(200);
  await fill(async (at) => put(`${ns}/decisions/${at}`, "x".repeat(64_000)));
  const { decisionBytes, ...quota } = await jsonIn(await get(`${ns}/quota`));
  expect(decisionBytes).toBeGreaterThanOrEqual(bytes);
  expect(quota).toMatchObject({ quotaBytes: bytes, decisions: true });
  await expectProblem(await put(`${ns}/kv/more`, "1"), 507, "quota-exceeded", "not-applied");

  await putJson(`${ns}/quota`, { bytes, decisions: false });
  expect(await jsonIn(await get(`${ns}/quota`))).not.toHaveProperty("decisions");
});

it("[O10] operators are warned before decisions reach the quota, but only if it bounds them", async () => {
  const ns = freshNamespace();
  await putJson(`${ns}/quota`, { bytes, decisions: false });
  const warnings = async (): Promise<unknown> => (await jsonIn(await get(`${ns}/status`)))["warnings"];
  for (let at = 0; at < 13; at += 1) await put(`${ns}/decisions/${at}`, "x".repeat(64_000));
  expect(await warnings()).toEqual([]);

  await putJson(`${ns}/quota`, { bytes, decisions: true });
  expect(await warnings()).toEqual([expect.stringContaining("of 1 MB allowed: new decisions will soon be refused")]);
  expect(await (await get(`${ns}/metrics`)).text()).toMatch(/^synod_storage_decision_bytes\S* 83\d{4}$/m);
  await fill(async (at) => put(`${ns}/decisions/more-${at}`, "x".repeat(64_000)));
  expect(await (await get(`${ns}/attention`)).text()).toMatch(/new decisions are refused.*"command":"synod quota SIZE/);

  await putJson(`${ns}/quota`, { bytes: 2 * bytes, decisions: true });
  expect(await warnings()).toEqual([]);
});
