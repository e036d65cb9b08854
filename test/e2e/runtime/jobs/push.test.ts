/** Push delivery from the real objects to the tests' own HTTP server (`checked-server.ts`). */
import { describe, expect, inject, it } from "vitest";
import { jobOf } from "../../../../src/store/jobs/storage/record.ts";
import { requestTimer } from "../../../../workers/adapters/timers.ts";
import { deliver } from "../../../../workers/features/jobs/push.ts";
import { freshNamespace, get, jsonIn, postJson, problemIn, putJson, until } from "../../../runtime/api.ts";

const server = inject("checkedServer");

interface ReceivedRequest {
  readonly method: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

async function target(behaviour: object) {
  const name = crypto.randomUUID();
  const control = async (init: RequestInit = {}) =>
    (await fetch(`${server}/control/${name}`, init)).json<ReceivedRequest[]>();
  await control({ method: "PUT", body: JSON.stringify({ status: 200, body: "", ...behaviour }) });
  return { url: `${server}/${name}`, seen: async () => control() };
}

describe("a queue with a URL", () => {
  it("[J9] pushes the jobs that it had, and delayed ones by its alarm", async () => {
    const ns = freshNamespace();
    const { url, seen } = await target({ body: '{"sent": true}' });
    const data = "x".repeat(2000);
    await postJson(`${ns}/queues/mail/jobs`, { jobs: [{ data }, { delay: 1 }] });
    await putJson(`${ns}/queues/mail`, { push: { url, headers: { Authorization: "Bearer hidden" } } });
    // Only the target is asked, so no request wakes the replica.
    const requests = await until("both jobs", async () => seen().then((all) => (all.length < 3 ? null : all)));
    expect(requests.map(({ method }) => method)).toEqual(["OPTIONS", "POST", "POST"]);
    const first = requests.find(({ body }) => body.includes(data));
    const { id, token } = JSON.parse(first?.body ?? "") as { id: string; token: number };
    expect(first?.headers).toMatchObject({ authorization: "Bearer hidden", "synod-attempt": `${id};${token}` });
    expect(await jsonIn(await get(`${ns}/jobs/${id}?wait=60`))).toMatchObject({
      state: "done",
      result: { sent: true },
    });
    const { push, concurrency } = await jsonIn(await get(`${ns}/queues/mail`));
    expect([push, concurrency]).toEqual([{ url, headerNames: ["Authorization"], timeout: 60 }, 6]);
    await putJson(`${ns}/queues/mail`, { push: { url }, concurrency: 0 });
    expect(await seen()).toHaveLength(3);
  });

  it("[J28] shows that its URL refuses the secret, and keeps the job", async () => {
    const path = `${freshNamespace()}/queues/mail`;
    const { url } = await target({ status: 401, body: "who is /?key=secret" });
    await putJson(path, { attempts: 1, push: { url: `${url}/?key=secret` } });
    await postJson(`${path}/jobs`, {});
    const queue = await until("a refusal", async () =>
      get(path)
        .then(jsonIn)
        .then((one) => ("pushBackoff" in one ? one : null)),
    );
    expect(queue).toMatchObject({ pushBackoff: { message: "push: HTTP 401 who is /?<hidden>" }, jobs: { dead: 0 } });
    expect((await putJson(path, { ...queue, paused: true })).status).toBe(200);
  });

  it("[J29] pushes the other jobs if its URL refuses one with 401, and that one dies", async () => {
    const ns = freshNamespace();
    const { url } = await target({ refuses: "foreign" });
    await putJson(`${ns}/queues/mail`, { attempts: 2, backoff: { delay: 0 }, concurrency: 1, push: { url } });
    await postJson(`${ns}/queues/mail/jobs`, { jobs: [{ data: "foreign" }, {}, {}, {}] });
    const queue = await until("the end of all jobs", async () => {
      const shown = await (await get(`${ns}/queues/mail`)).json<{ jobs: { done: number; dead: number } }>();
      return shown.jobs.done + shown.jobs.dead === 4 ? shown : null;
    });
    expect(queue.jobs).toMatchObject({ done: 3, dead: 1 });
  });

  it("is refused if the URL gives no answer, and keeps its settings", async () => {
    const path = `${freshNamespace()}/queues/mail`;
    // This listener closes every connection.
    const { port } = await (await fetch(`${server}/ports/0`, { method: "POST" })).json<{ port: number }>();
    const problem = await problemIn(await putJson(path, { lease: 9, push: { url: `http://127.0.0.1:${port}/` } }));
    expect(problem["detail"]).toContain(`push.url: 127.0.0.1:${port} is unreachable`);
    expect(await jsonIn(await get(path))).toMatchObject({ lease: 30 });
  });

  it.each([
    ["must begin with http://", { url: server.replace("http", "ftp") }],
    ["is set by Synod", { url: server, headers: { "Synod-Attempt": "1" } }],
    ["one line of ASCII", { url: server, headers: { a: "1\n2" } }],
    ["push.timeout: must be", { url: server, timeout: 0 }],
  ])("is refused: %s", async (detail, push) => {
    expect((await problemIn(await putJson(`${freshNamespace()}/queues/q`, { push })))["detail"]).toContain(detail);
  });
});

describe("the answer to a push", () => {
  const job = {
    namespace: "default",
    leaseMs: 30_000,
    queue: "q",
    job: "1".repeat(20),
    record: jobOf({ data: "1", dataBytes: 1, createdAt: 0 }),
    data: "1",
    timeoutMs: undefined,
  };
  const sent = async (url: string, timeoutMs = 60_000, allowPrivate = true) =>
    deliver(
      { url, headers: {}, timeoutMs },
      job,
      { allowPrivate, allowAddresses: true },
      new AbortController().signal,
      requestTimer,
    );
  const dates = { date: "Mon, 01 Jan 2001 00:00:00 GMT", "retry-after": "Mon, 01 Jan 2001 00:01:00 GMT" };

  it.each([
    ["nothing", { status: 204 }, { result: "null" }],
    ["text", { body: "OK" }, { result: '"OK"' }],
    ["JSON with a byte-order mark", { body: "\ufeff[1]" }, { result: "[1]" }],
    ["a number that a double would round", { body: "9007199254740993" }, { result: "9007199254740993" }],
    ["a number that no double holds", { body: "[1e400]" }, { result: "[1e400]" }],
    ["too much", { body: "x".repeat(65_537) }, { retry: false }],
    ["429", { status: 429, headers: { "retry-after": "7" } }, { type: "refused", counts: true, afterMs: 7000 }],
    ["503", { status: 503, headers: dates }, { type: "refused", counts: true, afterMs: 60_000 }],
    ["503 without a pause", { status: 503, headers: { "retry-after": "0" } }, { type: "refused", afterMs: null }],
    ["401", { status: 401, body: "who?" }, { type: "refused", counts: false, message: "push: HTTP 401 who?" }],
    ...[403, 408, 425].map((status): [string, object, object] => [
      `${status}`,
      { status },
      { type: "refused", counts: true },
    ]),
    ["400", { status: 400 }, { type: "failed", retry: false }],
    ["404", { status: 404, body: "gone" }, { type: "failed", retry: true, message: "push: HTTP 404 gone" }],
    ["500", { status: 500 }, { retry: true, afterMs: null }],
    ["a redirection", { status: 307, headers: { location: "/other" } }, { retry: true, message: "push: HTTP 307" }],
  ])("is %s", async (_, behaviour, update) => {
    expect(await sent((await target(behaviour)).url)).toMatchObject(update);
  });

  it("is a failure if it does not come in time", async () => {
    expect(await sent((await target({ hangs: true })).url, 50)).toMatchObject({
      retry: true,
      message: "push: no answer within 0.05 s",
    });
  });

  it("is not requested from a private host, unless the deployment allows it", async () => {
    const { url, seen } = await target({});
    expect([(await sent(url, 60_000, false)).type, await seen()]).toEqual(["refused", []]);
  });
});
