/** Each way to call an object keeps its request alive until the call has ended. A replica keeps only few calls open. */
import { createExecutionContext, waitOnExecutionContext } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { expect, it } from "vitest";
import { limits } from "../../src/support/limits.ts";
import { unshared } from "../../src/support/memory/memory-budget.ts";
import { callerOf } from "../../workers/adapters/keep-alive.ts";
import { RegionEntrypoint } from "../../workers/gateway/region-entrypoint.ts";
import { requestTimer } from "../../workers/adapters/timers.ts";
import { transportOfObject } from "../../workers/adapters/transport.ts";
import { upgradeHere } from "../../workers/adapters/upgrade.ts";
import { contextOf } from "../../workers/arrival.ts";
import type { Bindings } from "../../workers/bindings.ts";

const address = { namespace: "kept", region: "wnam" };
type Call = (bindings: Bindings, execution: ExecutionContext, timeoutMs: number) => Promise<unknown>;

const fromGateway: Call = async (bindings, execution, timeoutMs) =>
  contextOf(new Request("http://synod/"), bindings, execution).transport.call("client", address, "", timeoutMs);
const entrypointOf = (bindings: Bindings, execution: ExecutionContext): RegionEntrypoint =>
  new RegionEntrypoint(execution, { ...bindings, SYNOD_SECRET: "s" });

const calls: Readonly<Record<string, Call>> = {
  "a gateway's call": fromGateway,
  "a replica's call": async (bindings, execution, timeoutMs) =>
    transportOfObject(callerOf(bindings, execution), requestTimer, unshared, () => () => undefined).call(
      "peer",
      address,
      "",
      timeoutMs,
    ),
  "a WebSocket": async (bindings, execution) => upgradeHere(callerOf(bindings, execution), address, ""),
  "another process's call": async (bindings, execution) =>
    entrypointOf(bindings, execution).call("s", "client", address, ""),
  "another process's connection": async (bindings, execution) =>
    entrypointOf(bindings, execution).open("s", "peer", address),
};

/** Bindings whose replicas answer with this promise. */
function answeringWith(answer: Promise<string>): Bindings {
  const real = env as unknown as Bindings;
  const method = async (): Promise<string> => answer;
  const stub = { fromClient: method, fromPeer: method, line: method, fetch: method };
  return {
    ...real,
    REPLICA: { idFromName: (name: string) => real.REPLICA.idFromName(name), get: () => stub },
  } as unknown as Bindings;
}

it.each(Object.entries(calls))("[W5] %s outlasts the response", async (_, call) => {
  const answer = Promise.withResolvers<string>();
  const execution = createExecutionContext();
  const result = call(answeringWith(answer.promise), execution, 60_000);
  const ended = waitOnExecutionContext(execution).then(() => "ended");
  expect(await Promise.race([ended, scheduler.wait(20).then(() => "open")])).toBe("open");

  answer.resolve("reply");
  expect([await result, await ended]).toEqual(["reply", "ended"]);
});

it("[W5] a call to an object that hangs keeps its request only until its timeout", async () => {
  const execution = createExecutionContext();
  const result = fromGateway(answeringWith(new Promise(() => undefined)), execution, 10);
  await waitOnExecutionContext(execution);
  expect(await result).toBeNull();
});

it("a replica stops calling another one that leaves too many bytes unanswered", async () => {
  const answer = Promise.withResolvers<string>();
  const caller = callerOf(answeringWith(answer.promise), createExecutionContext());
  const transport = transportOfObject(caller, requestTimer, unshared, () => () => undefined);
  const large = transport.call("peer", address, "x".repeat(limits.log.unansweredBytes + 1), 60_000);
  const further = transport.call("peer", address, "", 60_000);

  answer.resolve("reply");
  expect([await large, await further]).toEqual(["reply", null]);
});
