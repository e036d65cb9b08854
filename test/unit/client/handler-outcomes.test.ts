/** What a worker reports for a value that its handler returns or throws. */
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { SynodError, type Handler, type JobFailure, type RunningJob } from "../../../src/client/index.ts";
import { Queue } from "./scripted-queue.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

async function run(handler: Handler, queue = new Queue()) {
  const failures: JobFailure[] = [];
  queue.work(handler, { onFailure: (failure) => failures.push(failure) });
  await vi.advanceTimersByTimeAsync(1);
  return { reported: queue.reported, errors: queue.errors, failures };
}

const containing = (text: string): unknown => expect.stringContaining(text);

describe("[J105] a returned Response", () => {
  it.each([
    ...[500, 502, 503, 401, 403, 407, 408, 425, 429].map((status) => [status, true] as const),
    ...[400, 404, 409, 422].map((status) => [status, false] as const),
  ])("with the status %i fails the attempt, with retry: %s", async (status, retry) => {
    expect(await run(() => new Response("no", { status }))).toMatchObject({
      reported: [{ failed: { message: containing(`the status ${status}`), retry } }],
      failures: [{ error: { status } }],
      errors: [],
    });
  });

  it.each([200, 204, 302])("with the status %i is a result for which a workflow's `if` holds", async (status) => {
    const expected = { reported: [{ done: { status } }], failures: [], errors: [] };
    expect(await run(() => new Response(null, { status }))).toMatchObject(expected);
  });

  it("is a failure if it stands for a network error, or has the class of another library", async () => {
    for (const response of [Response.error(), { [Symbol.toStringTag]: "Response", status: 500, body: {} }])
      expect((await run(() => response)).reported).toMatchObject([{ failed: { retry: true } }]);
  });

  it.each([
    [[200, 204], { done: [{ status: 200 }, { status: 204 }] }],
    [[200, 404], { failed: { retry: false } }],
    [[404, 500, 200], { failed: { message: containing("the status 500"), retry: true } }],
  ])("counts in a list too, as from Promise.all: %j", async (statuses, report) => {
    const { reported, errors } = await run(() => statuses.map((status) => new Response(null, { status })));
    expect([reported, errors]).toMatchObject([[report], []]);
  });

  it("frees its connection, and may have been read", async () => {
    const cancel = vi.fn<() => void>();
    await run(() => new Response(new ReadableStream({ cancel })));
    expect(cancel).toHaveBeenCalledOnce();

    const read = new Response("sent");
    await read.text();
    expect((await run(() => read)).reported).toMatchObject([{ done: { status: 200 } }]);
  });
});

describe("[J105] a result that JSON cannot hold", () => {
  const circular: Record<string, unknown> = {};
  circular["request"] = circular;

  it.each([
    ["result.roles", { receipt: "R-1", roles: new Set(["a"]) }, { receipt: "R-1", roles: {} }],
    ["result.fee", { receipt: "R-1", fee: NaN }, { receipt: "R-1", fee: null }],
    ["result.id", { id: 2n ** 63n }, { id: "9223372036854775808" }],
    ["result.request", circular, {}],
  ])("leaves the job done, and onError names %s", async (field, result, done) => {
    const { reported, errors, failures } = await run(() => result);
    expect([reported, failures]).toEqual([[{ id: "q:1-0", token: 7, done }], []]);
    expect(errors).toMatchObject([
      { code: "invalid-value", message: expect.stringMatching(`q:1-0 .*"${field}"`) as unknown },
    ]);
  });

  it("is not a date or a missing field", async () => {
    const expected = { reported: [{ done: { at: "1970-01-01T00:00:00.000Z" } }], errors: [] };
    expect(await run(() => ({ at: new Date(0), note: undefined }))).toMatchObject(expected);
  });
});

describe("[J105] a thrown error", () => {
  class UnrecoverableError extends Error {}

  it.each([
    ["the class UnrecoverableError", false, new UnrecoverableError("no")],
    ["the name UnrecoverableError", false, Object.assign(new Error("no"), { name: "UnrecoverableError" })],
    ["the name NonRetryableError", false, Object.assign(new Error("no"), { name: "NonRetryableError" })],
    ["the name RetryableError", true, Object.assign(new Error("no"), { name: "RetryableError" })],
    ["such a name only in its message", true, new Error("UnrecoverableError")],
  ])("with %s has retry: %s", async (_, retry, error) => {
    expect((await run(async () => Promise.reject(error))).reported).toMatchObject([{ failed: { retry } }]);
  });

  it("is not retried if the library has refused an argument", async () => {
    const { reported, failures } = await run(async (job) => job.store.put("paid", "1", { ttl: "60" } as never));
    expect(reported).toMatchObject([{ failed: { retry: false } }]);
    expect(failures).toMatchObject([{ next: "dead", error: { code: "invalid-argument" } }]);
  });

  it.each([
    new SynodError("precondition-failed", "the key has changed"),
    Object.assign(new Error("an error of gRPC or Firebase"), { code: "invalid-argument" }),
    { fee: NaN },
  ])("is retried otherwise: %s", async (error) => {
    const { reported } = await run(vi.fn<Handler>().mockRejectedValue(error));
    expect(reported).toMatchObject([{ failed: { retry: true } }]);
  });
});

it("[J105] a handler that returns a list of promises has ended only when they have settled", async () => {
  const send = async (address: string): Promise<string> =>
    address === "" ? Promise.reject(new Error("no address")) : `sent to ${address}`;

  expect((await run(() => ["ada", ""].map(send))).reported).toMatchObject([{ failed: { retry: true } }]);
  expect(await run(() => ["ada"].map(send))).toMatchObject({ reported: [{ done: ["sent to ada"] }], errors: [] });
});

it("[J105] a handler that is a generator has not run, so its job is not done", async () => {
  const { reported } = await run(function* () {
    yield "sent";
  });
  expect(reported).toMatchObject([{ failed: { message: containing("a generator"), retry: false } }]);
});

it("[J2] effects that come after the job is done are refused, and not dropped", async () => {
  const jobs: RunningJob[] = [];
  expect((await run((job) => jobs.push(job))).reported).toMatchObject([{ done: 1 }]);
  expect(() => jobs[0]?.withResult({ jobs: [{ queue: "receipts" }] })).toThrow("before the handler returns");
});
