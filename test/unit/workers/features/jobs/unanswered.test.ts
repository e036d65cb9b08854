/** Which ends of a delivery leave it open whether the handler still runs. */
import { afterEach, expect, it, vi } from "vitest";
import { readJob } from "../../../../../src/store/jobs/storage/record.ts";
import type { AskReplica, HandlerSource } from "../../../../../workers/adapters/port.ts";
import { deliver, deliverToHandler, type PushedJob } from "../../../../../workers/features/jobs/push.ts";

afterEach(() => void vi.unstubAllGlobals());

const never = new AbortController().signal;
const withoutTimers = () => (): void => undefined;

async function isUnanswered(send: (job: PushedJob) => Promise<unknown>): Promise<boolean> {
  const onUnanswered = vi.fn<() => void>();
  const job = { namespace: "default", queue: "q", job: "0".repeat(20), record: readJob("{}"), data: "null" };
  await send({ ...job, leaseMs: 30_000, timeoutMs: undefined, begin: async () => true, onUnanswered });
  return onUnanswered.mock.calls.length > 0;
}

it.each([
  [{ status: 200 }, false],
  [{ status: 422 }, false],
  [{ status: 500 }, false],
  [{ status: 500, strict: true }, true],
  [{ status: 500, strict: true, headers: { "synod-outcome": "failed" } }, false],
  [{ status: 408 }, true],
  [{ status: 502 }, true],
  [{ status: 524 }, true],
  // The constructor throws for this status, as `fetch` does for a broken connection.
  [{ status: 0 }, true],
])("[J110] the response %j leaves the handler in doubt: %s", async (given, expected) => {
  vi.stubGlobal("fetch", async () => new Response("page", given));
  const push = { url: "http://127.0.0.1/never-called", headers: {}, timeoutMs: 60_000, strict: "strict" in given };
  const allowed = { allowPrivate: true, allowAddresses: true };
  expect(await isUnanswered(async (job) => deliver(push, job, allowed, never, withoutTimers))).toBe(expected);
});

it.each([true, false])("[J110] a failed call of a Worker does so if the handler has begun: %s", async (hasBegun) => {
  const run = async (_: unknown, ask: AskReplica): Promise<never> => {
    if (hasBegun) await ask("begin");
    throw new Error("Network connection lost.");
  };
  const source = { name: "Jobs", entrypoint: { run } } as unknown as HandlerSource;
  expect(await isUnanswered(async (job) => deliverToHandler(source, job, 1, never, withoutTimers))).toBe(hasBegun);
});
