/** How the library's worker and its attempts stop, against scripted responses, on virtual time. */
import { inspect } from "node:util";
import { describe, expect, it, vi } from "vitest";
import { bodyOf, Queue, sleep } from "./scripted-queue.ts";
import { broken, refuse, silent, slow, useVirtualTime, within, type Script } from "./scripted-server.ts";

useVirtualTime();

describe("[J41] the waiting claim of a worker that stops", () => {
  it("is withdrawn before its connection is closed", async () => {
    const queue = new Queue(0);
    queue.others = slow(10, () => ({ revision: 1, results: [] }));
    const work = queue.work(() => 1);
    await vi.advanceTimersByTimeAsync(1);
    expect(await within(9, work.stop())).toBe("pending");
    const [claim, withdrawal] = queue.server.requests;
    expect([withdrawal?.key, claim?.signal.aborted]).toEqual([claim?.headers.get("synod-claim-key"), false]);
    expect(await within(1, work.finished)).toBeUndefined();
    expect([claim?.signal.aborted, vi.getTimerCount()]).toEqual([true, 0]);
  });

  it("has its jobs released if it came first", async () => {
    const queue = new Queue();
    [queue.claims, queue.others] = [slow(500, queue.usual), refuse(422, "idempotency-key-reused")];
    const handler = vi.fn(() => 1);
    const work = queue.work(handler);
    await vi.advanceTimersByTimeAsync(1);
    expect(await within(500, work.stop())).toBeUndefined();
    expect([handler.mock.calls, queue.reported]).toMatchObject([[], [{ released: true }]]);
  });

  it.each([
    [0, broken],
    [6000, silent],
    [6000, refuse(422, "idempotency-key-reused")],
  ])("is given up after %i ms if Synod is away", async (ms, script) => {
    const queue = new Queue(0);
    queue.others = script;
    const work = queue.work(() => 1);
    await vi.advanceTimersByTimeAsync(1);
    expect([await within(ms, work.stop()), vi.getTimerCount(), queue.errors]).toEqual([undefined, 0, []]);
  });
});

it("a worker that has finished ends a renewal that is still open", async () => {
  const queue = new Queue();
  queue.renewals = silent;
  const work = queue.work(async () => sleep(2_000));
  await vi.advanceTimersByTimeAsync(1);

  expect(await within(2_000, work.stop())).toBeUndefined();
  expect(queue.sentRenewals.map(({ signal }) => signal.aborted)).toEqual([true]);
  expect([vi.getTimerCount(), queue.errors]).toEqual([0, []]);
});

describe("[G9] an attempt that must stop", () => {
  const cancel: Script = (request) => ({
    results: bodyOf(request).attempts?.map(({ id }) => ({ id, status: 200, cancel: true })),
  });
  const aborted = async (signal: AbortSignal): Promise<unknown> =>
    new Promise((resolve) => signal.addEventListener("abort", resolve));
  const step = { run: "w:2-0", step: "charge", input: null, results: {} };

  it("aborts at its timeout from the receipt of the claim, and fails when the handler has returned", async () => {
    const queue = new Queue();
    [queue.more, queue.claims] = [{ timeout: 2 }, slow(500, queue.usual)];
    const began = Date.now();
    const seen: unknown[] = [];
    queue.work(async (job) => {
      seen.push(job.deadline - began);
      await aborted(job.signal);
      seen.push(Date.now() - began, job.signal.reason);
      await sleep(700);
    });
    await vi.advanceTimersByTimeAsync(4000);
    const message = "the job q:1-0 has reached its queue's timeout of 2 s";
    expect(seen).toMatchObject([2500, 2500, { code: "attempt-lost", message }]);
    expect(queue.sentEnds).toMatchObject([{ at: 3200 }]);
    expect(queue.reported).toMatchObject([{ failed: { message: expect.stringMatching(/^timeout: /) as unknown } }]);
  });

  it("shows its timeout at the first read of the signal after a pause", async () => {
    const queue = new Queue();
    queue.more = { timeout: 1 };
    let signal: AbortSignal | undefined;
    queue.work(async (job) => aborted((signal = job.signal)));
    await vi.advanceTimersByTimeAsync(1);
    vi.setSystemTime(Date.now() + 1000);
    expect(signal?.aborted).toBe(true);
  });

  it("keeps its deadline after a cancel, and reports its end also after the deadline", async () => {
    const queue = new Queue();
    queue.renewals = cancel;
    const began = Date.now();
    let deadline = 0;
    queue.work(async (job) => {
      await aborted(job.signal);
      await sleep(4000);
      deadline = job.deadline - began;
    });
    await vi.advanceTimersByTimeAsync(6000);
    expect([deadline, queue.sentRenewals.length, queue.reported]).toMatchObject([4000, 3, [{ released: true }]]);
  });

  it("aborts with attempt-lost if its job was deleted, and reports its end", async () => {
    const queue = new Queue();
    queue.renewals = () => ({ results: [{ id: "q:1-0", status: 200, code: "attempt-lost", cancel: true }] });
    let reason: unknown;
    queue.work(async ({ signal }) => aborted(signal).then(() => void (reason = signal.reason)));
    await vi.advanceTimersByTimeAsync(2000);
    expect([reason, queue.reported]).toMatchObject([{ code: "attempt-lost" }, [{ released: true }]]);
  });

  it("has no result if it is a step that gave up after a refused write", async () => {
    const queue = new Queue();
    [queue.others, queue.renewals, queue.more] = [refuse(412, "attempt-lost"), cancel, { data: step }];
    queue.work(async ({ store }) => store.put("a", "1").catch(() => "gave up"));
    await vi.advanceTimersByTimeAsync(1);
    expect(queue.reported).toMatchObject([{ released: true }]);
  });

  it("reports its end after a refused write if Synod waits for that", async () => {
    const queue = new Queue();
    [queue.others, queue.renewals] = [refuse(412, "attempt-lost"), cancel];
    queue.work(async ({ store }) => store.put("a", "1"));
    await vi.advanceTimersByTimeAsync(1);
    expect(queue.reported).toMatchObject([{ released: true }]);
  });

  it.each([
    ["a cancel", cancel, {}],
    ["its timeout", null, { timeout: 1 }],
    ["a silent Synod", silent, {}],
  ])("reports its result after %s if the handler calls keepResult", async (_, renewals, more) => {
    const queue = new Queue();
    [queue.renewals, queue.more] = [renewals ?? queue.usual, more];
    queue.work(async ({ signal, keepResult }) => {
      await aborted(signal);
      keepResult();
      return "charged";
    });
    await vi.advanceTimersByTimeAsync(5000);
    expect(queue.reported).toMatchObject([{ done: "charged" }]);
  });

  it.each([
    ["a cancel of its step", cancel, { data: step }],
    ["a silent Synod", silent, {}],
  ])("reports its result after %s if the handler only copies and logs its job", async (_, renewals, more) => {
    const queue = new Queue();
    [queue.renewals, queue.more] = [renewals, more];
    queue.work(async (job) => {
      const copy = { ...job };
      await sleep(4500);
      return [inspect(job), JSON.stringify(copy)].length;
    });
    await vi.advanceTimersByTimeAsync(5000);
    expect(queue.reported).toMatchObject([{ done: 2 }]);
  });

  it("does not fail for the error that its abort has caused, also after keepResult", async () => {
    const queue = new Queue();
    queue.renewals = cancel;
    queue.work(async ({ signal, keepResult }) => {
      keepResult();
      await aborted(signal);
      signal.throwIfAborted();
    });
    await vi.advanceTimersByTimeAsync(2000);
    expect(queue.reported).toMatchObject([{ released: true }]);
  });

  it.each([
    [step, false, { done: "charged" }],
    [step, true, { released: true }],
    [{ step: "charge" }, false, { released: true }],
  ])("with the data %j, whose handler takes the signal: %s, reports %j", async (data, takesSignal, report) => {
    const queue = new Queue();
    [queue.renewals, queue.more] = [cancel, { data }];
    queue.work(async (job) => (takesSignal ? aborted(job.signal) : sleep(2000)).then(() => "charged"));
    await vi.advanceTimersByTimeAsync(2500);
    expect(queue.reported).toMatchObject([report]);
  });
});
