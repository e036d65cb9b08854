/** Which concurrent reads share a call. A reply waits for the slowest read of its call, and comes from one namespace. */
import { expect, it } from "vitest";
import type { Consistency, ReadRequest } from "../../../../../src/replica/messages.ts";
import { wholeService } from "../../../../../src/services/lookup.ts";
import { allOf } from "../../../../../src/store/engine/keys/ranges.ts";
import { lockSpace, userKey } from "../../../../../src/store/shared/key-space.ts";
import { prefixRange } from "../../../../../src/store/shared/transaction.ts";
import { revision, type ByteString } from "../../../../../src/support/brand.ts";
import { utf8 } from "../../../../../src/support/bytes.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { coalesce } from "../../../../../workers/replica-client/stages/coalesce.ts";
import { inNamespace } from "../../../../../workers/replica-client/system.ts";
import { serviceOf } from "../../../../support/store/service-examples.ts";
import { Fixture } from "../../fixture.ts";

const linearizable: Consistency = { type: "linearizable" };
const local: Consistency = { type: "local", maxAgeMs: null };
const recent: Consistency = { type: "local", maxAgeMs: 1_000 };
const session = (atLeast: number): Consistency => ({ type: "session", atLeast: revision(atLeast) });

const lookup = (consistency: Consistency): ReadRequest => ({
  type: "read",
  consistency,
  query: { type: "instances", lookup: wholeService(serviceOf("web")) },
});

const get = (consistency: Consistency): ReadRequest => ({
  type: "read",
  consistency,
  query: { type: "get", key: userKey(utf8("a")) },
});

function waitList(consistency: Consistency, limit = 1): ReadRequest {
  const range = { ...allOf(prefixRange(`${lockSpace}a/` as ByteString)), limit };
  return { type: "read", consistency, query: { type: "range", range, place: { after: null, skip: 0 } } };
}

/** The number of calls for two reads that arrive while an earlier call is unanswered. */
async function callsFor(first: ReadRequest, second: ReadRequest, otherNamespace?: string): Promise<number> {
  const fixture = new Fixture();
  const { context } = fixture;
  const until = context.now() + limits.gateway.gatewayMs;
  void coalesce(context, first, until, "wnam");
  void coalesce(context, first, until, "wnam");
  void coalesce(inNamespace(context, otherNamespace ?? context.namespace), second, until, "wnam");
  await fixture.pass(limits.gateway.coalescingWaitMs);
  return fixture.calls.length - 1;
}

const sharing: readonly [string, ReadRequest][] = [
  ["linearizable lookups", lookup(linearizable)],
  ["local lookups", lookup(local)],
  ["reads of a key", get(linearizable)],
  ["reads of a lock's holder", waitList(linearizable)],
];

it.each(sharing)("[R17] %s share a call", async (_, read) => {
  expect(await callsFor(read, read)).toBe(1);
});

it.each(sharing)("[R17] %s share no call with another namespace", async (_, read) => {
  expect(await callsFor(read, read, "other")).toBe(2);
});

it.each([
  ["a local lookup", "a linearizable one", lookup(local), lookup(linearizable)],
  ["a local lookup", "one with a maximum age", lookup(local), lookup(recent)],
  ["a session's lookup", "one of a later revision", lookup(session(1)), lookup(session(2))],
  ["a read of a key", "a lookup", get(linearizable), lookup(linearizable)],
  ["a local read of a key", "one with a maximum age", get(local), get(recent)],
  ["a local read of a lock's holder", "a linearizable one", waitList(local), waitList(linearizable)],
  ["a read of a lock's holder", "one of its wait list", waitList(linearizable), waitList(linearizable, 100)],
])("[R17] %s does not wait for %s", async (_quick, _slow, quick, slow) => {
  expect(await callsFor(quick, slow)).toBe(2);
});
