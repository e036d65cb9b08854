/** Tests job queues through the real objects: workers, reports, waiting claims and disconnects. */
import { exports } from "cloudflare:workers";
import { describe, expect, it } from "vitest";
import { freshNamespace, get, jsonIn, postJson, problemIn, put, send, until } from "../../../runtime/api.ts";

interface Claimed {
  readonly id: string;
  readonly token: number;
  readonly attempt: number;
  readonly data: unknown;
  readonly checkpoint: unknown;
}

const add = async (ns: string, body: object): Promise<string> => {
  const response = await postJson(`${ns}/queues/encode/jobs`, body);
  expect(response.status).toBe(201);
  return String((await jsonIn(response))["id"]);
};
const claim = async (ns: string, body: object = {}): Promise<readonly Claimed[]> =>
  ((await (await postJson(`${ns}/queues/encode/claims`, body)).json()) as { jobs: Claimed[] }).jobs;
const sendJson = async (method: string, path: string, body: string): Promise<Response> =>
  send(method, path, { headers: { "content-type": "application/json" }, body });
const problem = async (response: Response, status: number) => {
  expect(response.status).toBe(status);
  return problemIn(response);
};
const report = async (ns: string, ...attempts: readonly object[]): Promise<unknown> =>
  (await jsonIn(await postJson(`${ns}/attempts`, { attempts })))["results"];
const job = async (ns: string, id: string, query = "") => jsonIn(await get(`${ns}/jobs/${id}${query}`));

describe("a job", () => {
  it("goes from its client through a worker and back", async () => {
    const ns = freshNamespace();
    const id = await add(ns, { key: "video-7", data: { src: "r2://in/7" }, group: "acme" });
    expect(id).toBe("encode:2-0");
    const [claimed] = await claim(ns, { worker: "w1" });
    expect(claimed).toMatchObject({ id, attempt: 1, data: { src: "r2://in/7" }, checkpoint: null, key: "video-7" });
    const token = claimed?.token ?? 0;
    expect(await report(ns, { id, token, progress: 0.5, checkpoint: { frame: 9 } })).toEqual([{ id, status: 200 }]);
    expect(await job(ns, id)).toMatchObject({
      state: "running",
      worker: "w1",
      progress: 0.5,
      checkpoint: { frame: 9 },
    });
    const waiting = job(ns, id, "?wait=20");
    expect(await report(ns, { id, token, done: null })).toEqual([{ id, status: 200 }]);
    expect(await waiting).toMatchObject({ state: "done", result: null, attempts: 1 });
    expect(await report(ns, { id, token })).toEqual([{ id, status: 412, code: "attempt-lost" }]);
  });

  it("is added once under its key, and not as another one", async () => {
    const ns = freshNamespace();
    const id = await add(ns, { key: "a", data: 1 });
    const again = await postJson(`${ns}/queues/encode/jobs`, { key: "a", data: 1 });
    expect([again.status, await jsonIn(again)]).toEqual([200, { id, state: "waiting" }]);
    const other = await postJson(`${ns}/queues/encode/jobs`, { key: "a", data: 2 });
    expect(await problem(other, 422)).toMatchObject({ code: "job-key-reused", id });
    const several = await postJson(`${ns}/queues/encode/jobs`, {
      jobs: [{ key: "a", data: 1 }, { key: "b" }, { key: "a" }],
    });
    expect(await jsonIn(several)).toMatchObject({
      results: [{ status: 200, id }, { status: 201 }, { status: 422, id }],
    });
  });

  it("guards the writes of its attempt", async () => {
    const ns = freshNamespace();
    const id = await add(ns, {});
    const [claimed] = await claim(ns);
    const guard = { "if-attempt": `${id};${claimed?.token}` };
    expect((await put(`${ns}/kv/out`, "1", guard)).status).toBe(201);
    await report(ns, { id, token: claimed?.token, released: true });
    expect(await problem(await put(`${ns}/kv/out`, "2", guard), 412)).toMatchObject({ code: "attempt-lost" });
    expect(await problem(await put(`${ns}/kv/out`, "2", { "if-attempt": "x;1" }), 400)).toMatchObject({
      code: "invalid-header",
    });
  });

  it("writes keys with its result, once", async () => {
    const ns = freshNamespace();
    const id = await add(ns, {});
    const [claimed] = await claim(ns);
    const done = { id, token: claimed?.token, done: 1, writes: [{ put: { key: "count", value: "1" } }] };
    expect(await report(ns, { ...done, token: 1 })).toMatchObject([{ status: 412 }]);
    expect((await get(`${ns}/kv/count`)).status).toBe(404);
    for (let n = 0; n < 2; n += 1) expect(await report(ns, done)).toEqual([{ id, status: 200 }]);
    expect((await get(`${ns}/kv/count`)).headers.get("etag")).toBe(`"${(claimed?.token ?? 0) + 1}"`);
  });

  it("is cancelled, and runs again on request", async () => {
    const ns = freshNamespace();
    const id = await add(ns, {});
    const [claimed] = await claim(ns);
    expect(await jsonIn(await send("DELETE", `${ns}/jobs/${id}`))).toEqual({ id, state: "cancelling" });
    expect(await report(ns, { id, token: claimed?.token })).toEqual([{ id, status: 200, cancel: true }]);
    await report(ns, { id, token: claimed?.token, released: true });
    expect(await job(ns, id)).toMatchObject({ state: "cancelled" });
    expect(await jsonIn(await send("POST", `${ns}/jobs/${id}/retry`))).toEqual({ id, state: "waiting" });
    expect(await problem(await send("DELETE", `${ns}/jobs/encode:99-0`), 404)).toMatchObject({
      code: "job-not-found",
    });
    expect(await problem(await get(`${ns}/jobs/video`), 400)).toMatchObject({ code: "invalid-name" });
  });

  it("comes back as it was sent: large data, and no rounded number", async () => {
    const ns = freshNamespace();
    const data = { text: "é".repeat(20_000), list: [1.5, null, "106242075399214372653"] };
    const id = await add(ns, { data });
    expect((await claim(ns))[0]?.data).toEqual(data);
    expect(await job(ns, id)).toMatchObject({ data });
    const long = await jsonIn(
      await sendJson("POST", `${ns}/queues/encode/jobs`, '{"data":{"id":106242075399214372653}}'),
    );
    expect(await (await get(`${ns}/jobs/${String(long["id"])}`)).text()).toContain('{"id":106242075399214372653}');
    const large = await postJson(`${ns}/queues/encode/jobs`, { data: "x".repeat(65_536) });
    expect(await problem(large, 413)).toMatchObject({ detail: expect.stringContaining("65538 bytes") as string });
  });
});

describe("a claim", () => {
  it("waits for a job, and gets it when it comes", async () => {
    const ns = freshNamespace();
    await add(ns, { delay: 3600 });
    const waiting = claim(ns, { wait: 30 });
    const id = await add(ns, { data: "now" });
    expect(await waiting).toMatchObject([{ id, data: "now" }]);
  });

  it("waits for a delayed job until it is ready", async () => {
    const ns = freshNamespace();
    await add(ns, { delay: 3600 });
    expect(await claim(ns)).toEqual([]);
    const addedAt = Date.now();
    const id = await add(ns, { delay: 1 });
    expect(await claim(ns, { wait: 30 })).toMatchObject([{ id }]);
    expect(Date.now() - addedAt).toBeGreaterThanOrEqual(1000);
  });

  it("gives the job back if its client has hung up", async () => {
    const ns = freshNamespace();
    await add(ns, { delay: 3600 });
    const client = new AbortController();
    const hungUp = exports.default
      .fetch(`http://synod.test${ns}/queues/encode/claims`, {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: '{"wait":20}',
        signal: client.signal,
      })
      .catch(() => null);
    client.abort();
    await hungUp;
    const id = await add(ns, {});
    const found = await until("the job is free", async () => {
      const [first] = await claim(ns);
      return first ?? null;
    });
    expect(found.id).toBe(id);
  });

  it("returns a hundred jobs with their data", async () => {
    const ns = freshNamespace();
    const jobs = Array.from({ length: 150 }, (_, n) => ({ data: { n, text: "x".repeat(n % 2 === 0 ? 10 : 2000) } }));
    expect((await postJson(`${ns}/queues/encode/jobs`, { jobs })).status).toBe(200);
    const [first, second] = [await claim(ns, { max: 100 }), await claim(ns, { max: 100 })];
    expect([first.length, second.length]).toEqual([100, 50]);
    expect([...first, ...second].map(({ data }) => data)).toEqual(jobs.map(({ data }) => data));
    const done = [...first, ...second].map(({ id, token }) => ({ id, token, done: "ok" }));
    expect(await report(ns, ...done)).toHaveLength(150);
    expect(await jsonIn(await get(`${ns}/queues/encode`))).toMatchObject({
      jobs: { done: 150, waiting: 0, running: 0 },
    });
  });
});

describe("a queue", () => {
  it("has settings and counts, and lists its jobs by state, page by page", async () => {
    const ns = freshNamespace();
    expect(await jsonIn(await get(`${ns}/queues/encode`))).toMatchObject({
      lease: 30,
      attempts: 10,
      oldestReadyAt: null,
    });
    const set = await sendJson("PUT", `${ns}/queues/encode`, '{"lease":60,"concurrency":2}');
    expect(await jsonIn(set)).toMatchObject({
      queue: "encode",
      lease: 60,
      attempts: 10,
      concurrency: 2,
      perGroup: null,
    });
    await postJson(`${ns}/queues/encode/jobs`, { jobs: Array.from({ length: 9 }, (_, data) => ({ data })) });
    const claimed = await claim(ns, { max: 5 });
    expect(claimed).toHaveLength(2);
    const shown = await jsonIn(await get(`${ns}/queues/encode`));
    expect(shown).toMatchObject({ lease: 60, concurrency: 2, jobs: { waiting: 7, running: 2 } });
    expect(Number(shown["oldestReadyAt"])).toBeGreaterThan(0);
    const listed: unknown[] = [];
    for (let cursor: unknown = ""; cursor !== null;) {
      const query = cursor === "" ? "" : `&cursor=${cursor as string}`;
      const page = await jsonIn(await get(`${ns}/queues/encode/jobs?limit=3${query}`));
      listed.push(...(page["jobs"] as { data: unknown }[]).map(({ data }) => data));
      cursor = page["cursor"];
    }
    expect(listed).toEqual([2, 3, 4, 5, 6, 7, 8]);
    const running = await jsonIn(await get(`${ns}/queues/encode/jobs?state=running&limit=1`));
    expect(running).toMatchObject({ jobs: [{ id: claimed[0]?.id }] });
    const rest = await jsonIn(await get(`${ns}/queues/encode/jobs?state=running&cursor=${String(running["cursor"])}`));
    expect(rest).toMatchObject({ jobs: [{ id: claimed[1]?.id }], cursor: null });
  });

  it("rejects invalid input, and names the member", async () => {
    const ns = freshNamespace();
    const refused = async (body: string, path = "queues/encode/jobs") =>
      (await problem(await sendJson("POST", `${ns}/${path}`, body), 400))["detail"];
    expect(await refused('{"dat":1}')).toContain("did you mean data?");
    expect(await refused('{"data":1,"jobs":[{}]}')).toContain("beside");
    expect(await refused('{"jobs":[]}')).toContain("1 to 1000 jobs");
    expect(await refused("{}", "queues/a%20b/jobs")).toContain("64 letters");
    expect(
      await refused('{"attempts":[{"id":"encode:2-0","token":1,"done":1,"released":true}]}', "attempts"),
    ).toContain("exclude each other");
    expect(
      await refused('{"attempts":[{"id":"encode:2-0","token":1},{"id":"encode:2-0","token":1}]}', "attempts"),
    ).toContain("already in the list");
  });
});
