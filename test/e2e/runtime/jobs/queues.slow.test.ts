/** Settings, keys and bulk changes of job queues through the real objects. */
import { describe, expect, inject, it } from "vitest";
import { freshNamespace, get, jsonIn, postJson, problemIn, putJson, send, until } from "../../../runtime/api.ts";

type Json = Readonly<Record<string, unknown>>;

const patch = async (path: string, body: object): Promise<Response> =>
  send("PATCH", path, { headers: { "content-type": "application/json" }, body: JSON.stringify(body) });
const read = async (path: string): Promise<Json> => jsonIn(await get(path));
const add = async (queue: string, body: object): Promise<Json> => jsonIn(await postJson(`${queue}/jobs`, body));
const claim = async (queue: string, body: object = {}) =>
  (await jsonIn(await postJson(`${queue}/claims`, body)))["jobs"] as readonly { id: string; token: number }[];
const detailOf = async (response: Response): Promise<unknown> => (await problemIn(response))["detail"];

function fresh(): { readonly ns: string; readonly queue: string } {
  const ns = freshNamespace();
  return { ns, queue: `${ns}/queues/mail` };
}

const settings = {
  lease: 7,
  timeout: 90,
  attempts: 3,
  backoff: { delay: 2, factor: 1.5, max: 40, jitter: 0.25 },
  concurrency: 5,
  perGroup: 2,
  ordered: false,
  rate: { jobs: 10, per: 60 },
  ratePerGroup: { jobs: 4, per: 30 },
  startWithin: 600,
  paused: true,
};

describe("the settings of a queue", () => {
  it("are changed one by one with PATCH, also at the same time", async () => {
    const { queue } = fresh();
    await Promise.all(Object.entries(settings).map(async ([name, value]) => patch(queue, { [name]: value })));
    expect(await read(queue)).toMatchObject(settings);
    const cleared = { timeout: null, rate: null, ratePerGroup: null, concurrency: null, perGroup: null };
    const backoff = { delay: 5, factor: 2, max: 3600, jitter: 0.5 };
    const response = await jsonIn(await patch(queue, { ...cleared, backoff: null }));
    expect(response).toMatchObject({ ...settings, ...cleared, backoff });
  });

  it("are replaced by PUT, which resumes a queue only if it says so", async () => {
    const { queue } = fresh();
    expect(await jsonIn(await putJson(queue, settings))).toMatchObject(settings);
    expect(await jsonIn(await putJson(queue, { lease: 9 }))).toMatchObject({
      lease: 9,
      rate: null,
      ordered: true,
      paused: true,
    });
    expect(await jsonIn(await putJson(queue, { timeout: 9 }))).toMatchObject({ lease: 30, timeout: 9, paused: true });
    expect(await jsonIn(await putJson(queue, { paused: false }))).toMatchObject({ timeout: null, paused: false });
  });

  it("fit the defaults of backoff to the field that is given, and name invalid fields", async () => {
    const { queue } = fresh();
    const backoffOf = async (backoff: object) => (await jsonIn(await patch(queue, { backoff })))["backoff"];
    expect(await backoffOf({ delay: 7200 })).toMatchObject({ delay: 7200, max: 7200 });
    expect(await backoffOf({ max: 2 })).toMatchObject({ delay: 2, max: 2 });
    expect(await detailOf(await patch(queue, { backoff: { delay: 3, max: 2 } }))).toContain("backoff.max");
    expect(await detailOf(await patch(queue, { rate: { jobs: 0, per: 1 } }))).toContain("rate.jobs");
    expect(await detailOf(await patch(queue, { timeout: 0 }))).toContain("timeout");
  });

  it("keep the secrets of push delivery through a pause, a PATCH, and a PUT of what GET shows", async () => {
    const { queue } = fresh();
    const [server, name] = [inject("checkedServer"), crypto.randomUUID()];
    const [url, control] = [`${server}/${name}`, `${server}/control/${name}`];
    await fetch(control, { method: "PUT", body: JSON.stringify({ status: 200, body: "" }) });
    await putJson(queue, { ...settings, paused: false, push: { url, headers: { Secret: "hidden" }, timeout: 20 } });
    const before = await read(queue);
    expect(await jsonIn(await patch(queue, { concurrency: 0 }))).toMatchObject({ lease: 7, concurrency: 0 });
    await send("POST", `${queue}/pause`);
    await patch(queue, { push: { url } });
    expect(await read(queue)).toMatchObject({ push: before["push"], paused: true, rate: settings.rate });
    const elsewhere = await putJson(queue, { push: { url: `${url}2`, headerNames: ["Secret"] } });
    expect(await detailOf(elsewhere)).toContain('has no header "Secret" for this URL');
    expect((await putJson(queue, before)).status).toBe(200);
    expect({ ...(await read(queue)), revision: 0 }).toEqual({ ...before, revision: 0 });
    await add(queue, {});
    const pushed = await until("the push", async () => {
      const requests = await (await fetch(control)).json<{ method: string; headers: Json }[]>();
      return requests.find(({ method }) => method === "POST") ?? null;
    });
    expect(pushed.headers["secret"]).toBe("hidden");
    expect(await jsonIn(await putJson(queue, { push: { url } }))).toMatchObject({
      push: { headerNames: [], timeout: 60 },
      concurrency: 6,
    });
    expect(await jsonIn(await patch(queue, { push: null }))).not.toHaveProperty("push");
  });
});

describe("a waiting claim", () => {
  it("gets its job when the queue is resumed, and when the rate allows it", async () => {
    const { queue } = fresh();
    await putJson(queue, { paused: true, rate: { jobs: 1, per: 1 } });
    await add(queue, { jobs: [{}, {}] });
    expect(await claim(queue)).toEqual([]);
    const waiting = claim(queue, { wait: 60, max: 2 });
    await send("POST", `${queue}/resume`);
    expect(await waiting).toHaveLength(1);
    expect(await claim(queue, { wait: 60, max: 2 })).toHaveLength(1);
  });
});

describe("a hung attempt", () => {
  const report = async (ns: string, attempt: object) =>
    ((await jsonIn(await postJson(`${ns}/attempts`, { attempts: [attempt] })))["results"] as readonly Json[])[0];

  it("[J12] [J36] is told to stop at the timeout that its claim states, and fails when it has stopped", async () => {
    const { ns, queue } = fresh();
    await putJson(queue, { timeout: 1, attempts: 1, lease: 3600, concurrency: 1 });
    await add(queue, { jobs: [{}, {}] });
    const claimed = await claim(queue);
    expect(claimed).toMatchObject([{ timeout: 1 }]);
    const [{ id, token } = { id: "", token: 0 }] = claimed;
    const stop = { status: 200, code: "attempt-lost", cancel: true };
    await expect.poll(async () => report(ns, { id, token }), { timeout: 60_000 }).toMatchObject(stop);
    expect(await claim(queue)).toEqual([]);
    await report(ns, { id, token, released: true });
    expect(await claim(queue)).toHaveLength(1);
    const errors = [{ message: expect.stringMatching(/^timeout/) as string }];
    expect(await read(`${ns}/jobs/${id}?wait=60`)).toMatchObject({ state: "dead", errors });
  });

  it("[J36] [J38] is not shown after its deletion, and still keeps the next job of its key waiting", async () => {
    const { ns, queue } = fresh();
    await putJson(queue, { lease: 3600 });
    await add(queue, { key: "k" });
    const [{ id, token } = { id: "", token: 0 }] = await claim(queue);
    expect((await send("DELETE", `${queue}?wait=60`)).status).toBe(200);
    expect(await read(`${ns}/jobs/${id}`)).toMatchObject({ code: "job-not-found" });
    for (const query of ["state=running", "key=k"])
      expect(await read(`${queue}/jobs?${query}`)).toMatchObject({ jobs: [] });
    const next = await add(queue, { key: "k" });
    expect(await claim(queue)).toEqual([]);
    expect(await report(ns, { id, token, done: 1 })).toMatchObject({ status: 412 });
    expect(await claim(queue)).toMatchObject([{ id: next["id"] }]);
  });

  it("[J38] is not retried after a later job has taken its key", async () => {
    const { ns, queue } = fresh();
    await add(queue, { key: "k" });
    const [{ id, token } = { id: "", token: 0 }] = await claim(queue);
    await add(queue, { key: "k", onConflict: "replace" });
    await report(ns, { id, token, failed: { retry: false } });
    expect(await problemIn(await send("POST", `${ns}/jobs/${id}/retry`))).toMatchObject({ code: "job-key-reused" });
  });

  it("ends at once by a forced cancel", async () => {
    const { ns, queue } = fresh();
    await add(queue, {});
    const [{ id, token } = { id: "", token: 0 }] = await claim(queue);
    expect(await jsonIn(await send("DELETE", `${ns}/jobs/${id}?force=false`))).toEqual({ id, state: "cancelling" });
    expect(await jsonIn(await send("DELETE", `${ns}/jobs/${id}?force=true`))).toEqual({ id, state: "cancelled" });
    const report = await jsonIn(await postJson(`${ns}/attempts`, { attempts: [{ id, token, done: 1 }] }));
    expect(report).toMatchObject({ results: [{ status: 412 }] });
    expect((await send("DELETE", `${ns}/jobs/mail:99-0?force=true`)).status).toBe(404);
  });
});

describe("a key", () => {
  it("[J14] finds its job, says what a second request did not change, and is taken by a replacement", async () => {
    const { queue } = fresh();
    const [key, data] = ["ü/ +&1", "x".repeat(3000)];
    const find = async (more = "") => (await read(`${queue}/jobs?key=${encodeURIComponent(key)}${more}`))["jobs"];
    expect(await find()).toEqual([]);
    const { id } = await add(queue, { key, data, delay: 600 });
    expect(await add(queue, { key, data, delay: 5 })).toEqual({ id, state: "waiting", ignored: ["delay"] });
    expect([await find(), await find("&state=dead")]).toMatchObject([[{ id, data }], []]);
    const next = await add(queue, { key, data: 2, onConflict: "replace" });
    expect(next["replaced"]).toBe(id);
    expect(await find()).toMatchObject([{ id: next["id"], data: 2 }]);
    expect(await claim(queue, { max: 9 })).toMatchObject([{ id: next["id"] }]);
    const keyless = await postJson(`${queue}/jobs`, { jobs: [{}, { onConflict: "replace" }] });
    expect(await detailOf(keyless)).toBe("jobs.1.onConflict: needs a key");
  });
});

describe("bulk changes", () => {
  it("[J13] go on after their response, and spare later jobs", async () => {
    const { queue } = fresh();
    for (let n = 0; n < 3; n += 1) await add(queue, { jobs: Array.from({ length: 800 }, () => ({})) });
    const response = await send("DELETE", `${queue}/jobs?state=waiting&wait=0`);
    expect([response.status, await jsonIn(response)]).toEqual([202, { queue: "mail", jobs: 2400, finished: false }]);
    const { id } = await add(queue, {});
    // It is carried out after the first one.
    const second = await send("POST", `${queue}/retry?wait=60`);
    expect([second.status, await jsonIn(second)]).toEqual([200, { queue: "mail", jobs: 0, finished: true }]);
    expect(await read(queue)).toMatchObject({ jobs: { waiting: 1, cancelled: 0 }, pending: [], bytes: 4 });
    expect(await claim(queue, { max: 9 })).toMatchObject([{ id }]);
  });

  it("retry dead jobs by default, and delete nothing without a state", async () => {
    const { ns, queue } = fresh();
    await add(queue, {});
    const [{ id, token } = { id: "", token: 0 }] = await claim(queue);
    await postJson(`${ns}/attempts`, { attempts: [{ id, token, failed: { retry: false } }] });
    expect(await detailOf(await send("DELETE", `${queue}/jobs`))).toContain("state is required");
    expect(await jsonIn(await send("POST", `${queue}/retry`))).toMatchObject({ jobs: 1, finished: true });
    expect(await claim(queue)).toMatchObject([{ id }]);
  });
});

describe("a retry", () => {
  it("[J42] ends a backoff, and names the end of a delay that it keeps", async () => {
    const { ns, queue } = fresh();
    await add(queue, {});
    const [{ id, token } = { id: "", token: 0 }] = await claim(queue);
    await postJson(`${ns}/attempts`, { attempts: [{ id, token, failed: { after: 3600 } }] });
    const delayed = `${ns}/jobs/${String((await add(queue, { delay: 3600 }))["id"])}`;
    expect(await jsonIn(await send("POST", `${ns}/jobs/${id}/retry`))).toEqual({ id, state: "waiting" });
    expect((await jsonIn(await send("POST", `${delayed}/retry`)))["readyAt"]).toBe((await read(delayed))["readyAt"]);
    expect(await claim(queue, { max: 9 })).toMatchObject([{ id, attempt: 2 }]);
  });

  it("[J42] of many steps counts only the jobs that run again", async () => {
    const { queue } = fresh();
    // Each replaces the one before, which is cancelled for good.
    const jobs = Array.from({ length: 600 }, () => ({ key: "k", onConflict: "replace" }));
    for (const _ of [1, 2]) await add(queue, { jobs });
    const response = await send("POST", `${queue}/retry?state=cancelled&wait=60`);
    expect(await jsonIn(response)).toEqual({ queue: "mail", jobs: 0, finished: true });
    expect(await read(queue)).toMatchObject({ jobs: { waiting: 1, cancelled: 1199 } });
  });
});

describe("lists", () => {
  it.each([1, 2, 100])("have each queue with jobs or settings once, in pages of %i", async (limit) => {
    const ns = freshNamespace();
    for (const name of ["a", "a-b", "c", "gone"]) await add(`${ns}/queues/${name}`, {});
    for (const name of ["a", "a.b", "b", "d", "gone"]) await send("POST", `${ns}/queues/${name}/pause`);
    await send("DELETE", `${ns}/queues/gone`);
    const found: string[] = [];
    for (let query: string | null = ""; query !== null;) {
      const { queues, cursor } = await read(`${ns}/queues?limit=${limit}${query}`);
      const page = queues as { queue: string; paused: boolean; jobs: { waiting: number } }[];
      expect(page.length).toBeLessThanOrEqual(limit);
      found.push(...page.map(({ queue, paused, jobs }) => `${queue} ${paused} ${jobs.waiting}`));
      query = typeof cursor === "string" ? `&cursor=${cursor}` : null;
    }
    expect(found).toEqual(["a true 1", "a-b false 1", "a.b true 0", "b true 0", "c false 1", "d true 0"]);
  });

  it("refuse the cursor of another state, queue or list", async () => {
    const { ns, queue } = fresh();
    await add(queue, { jobs: [{}, {}] });
    const cursor = String((await read(`${queue}/jobs?limit=1`))["cursor"]);
    const ofSameLength = `${queue.slice(0, -1)}0`;
    for (const other of [`${queue}/jobs?state=dead&`, `${ofSameLength}/jobs?`, `${ns}/queues?`])
      expect(await problemIn(await get(`${other}cursor=${cursor}`))).toMatchObject({ code: "invalid-cursor" });
  });

  it("show since when a delayed job is overdue, although no worker has asked", async () => {
    const { ns, queue } = fresh();
    await add(queue, { delay: 3600 });
    expect(await read(queue)).toMatchObject({ oldestReadyAt: null });
    const { id } = await add(queue, { delay: 1 });
    const since = await until("the job is overdue", async () => (await read(queue))["oldestReadyAt"]);
    await add(queue, {});
    const { readyAt } = await read(`${ns}/jobs/${String(id)}`);
    expect([since, (await read(queue))["oldestReadyAt"]]).toEqual([readyAt, readyAt]);
  });
});
