/**
 * `/v1/session/...`. A session is a record under a lease that lasts twice its TTL. When the lease ends, its keys are
 * deleted or released. A second lease, which outlives the first by the lock-delay, holds the markers that keep other
 * sessions from locking these keys.
 *
 * A session can survive an alias check that fails and recovers between two examinations, which happen at most ten times
 * a second.
 */
import { limits } from "../../../../src/support/limits.ts";
import type { Part } from "../../../../src/store/shared/command.ts";
import { allOf } from "../../../../src/store/engine/keys/ranges.ts";
import { atomic } from "../../../../src/store/shared/atomic.ts";
import type { KeyRange } from "../../../../src/store/shared/transaction.ts";
import { agentNode, checkName, nodeKey, nodeName, sameNode } from "../../../../src/services/keys.ts";
import type { CheckName, NodeName } from "../../../../src/services/model.ts";
import { putTie } from "../../../../src/services/ties.ts";
import { freshIdentity } from "../../../http/identity.ts";
import type { RequestContext } from "../../../context.ts";
import { read } from "../../../replica-client/reads.ts";
import { writeAs } from "../../../replica-client/writes.ts";
import { warningHeaders, needing, type Call, type Endpoints } from "../call.ts";
import { durationFault, durationOf } from "../durations.ts";
import { ConsulError } from "../errors.ts";
import type { Fields } from "../json.ts";
import { answerBlocking } from "../reading.ts";
import { endSession, putDelayLease, writeIfLeaseExists } from "./session-ending.ts";
import { delayLeaseTtlMs, lockDelayMs, encodeSession, isUuid, leaseTtlMs, sessionOf, sessionJson } from "./sessions.ts";
import type { ConsulSession, SessionRecord } from "./sessions.ts";
import { lastChanges, snapshotOf } from "./snapshot.ts";
import { onlyKey, delayKey, delayLease, sessionKey, sessionLease, sessionsRange } from "./storage-keys.ts";
import { may } from "../../../http/permissions/permit.ts";
import { lookingUp, ownLease, somewhere, type Need } from "../../../../src/tokens/needs.ts";
import { onService } from "../../../features/services/permissions.ts";
import { sessionIdOf } from "../../../../src/tokens/lease-owners.ts";
import type { Consistency } from "../../../../src/replica/messages.ts";
import { renewing } from "../../../replica-client/renewing.ts";

/** Creating a session also looks up services, because a session may depend on a node and its checks. */
const needsOfCreate = (): readonly Need[] => [somewhere("keys:write"), lookingUp("services")];
const needsOfOwn = (call: Call): readonly Need[] => [ownLease(sessionLease(idIn(call)))];

export const sessionEndpoints = {
  "session/create": { PUT: needing(needsOfCreate, create) },
  "session/destroy/": { PUT: needing(needsOfOwn, destroy) },
  "session/renew/": { PUT: needing(needsOfOwn, renew) },
  "session/info/": { GET: info },
  "session/node/": { GET: ofNode },
  "session/list": { GET: async (call) => list(call, sessionsRange) },
} satisfies Endpoints;

/** A numeric `LockDelay` below this value is in seconds. From this value on, it is in nanoseconds. */
const leastNanoseconds = 1000n;
const defaultDelay = 15_000_000_000n;

// --- create ---

async function create(call: Call): Promise<Response> {
  const { context } = call;
  const from = await call.members();
  const named = from.text("Node") ?? "";
  const node = named === "" ? call.agent : nodeName(named);
  const sent = recordIn(from);
  if (node === null || !(sameNode(node, call.agent) || (await isRegistered(context, node)))) {
    throw new ConsulError(500, `Missing node registration: this agent's node is ${JSON.stringify(call.agent)}`);
  }
  const record = { ...sent, node: sameNode(node, call.agent) ? call.agent : node };
  const checks = await healthyChecks(context, node, [...record.checks, ...(record.serviceChecks ?? [])]);
  const id = sessionIdOf(context.principal.number, crypto.randomUUID());
  const lease = { id: sessionLease(id), ttlMs: leaseTtlMs(record) };
  const condition = { type: "always" } as const;
  const session: Part = { type: "put", key: sessionKey(id), value: encodeSession(record), condition, lease };
  // The lease of the lock-delay markers must exist as long as the session does.
  const delay = lockDelayMs(record);
  const markers = delay > 0 ? [putDelayLease(id, delayLeaseTtlMs(record))] : [];
  const follower = delay > 0 ? { key: delayKey(id), lease: delayLease(id), ttlMs: delay } : null;
  const ties = checks.length > 0 ? [putTie(lease.id, { node, checks, follower })] : [];
  const operation = atomic([session, ...markers, ...ties]);
  await writeAs(context, { identity: freshIdentity(context.random), guard: null, operation }, "put");
  return call.json({ ID: id }, { headers: warningHeaders(from.warnings) });
}

async function isRegistered(context: RequestContext, node: NodeName): Promise<boolean> {
  const { result } = await read(context, { type: "linearizable" }, { type: "get", key: nodeKey(node) }, "entry");
  return result.entry !== null || sameNode(node, agentNode);
}

/** The checks whose failure ends the session. `serfHealth` is left out, because Synod does not watch machines. */
async function healthyChecks(context: RequestContext, node: NodeName, named: readonly string[]): Promise<CheckName[]> {
  const wanted = [...new Set(named)].filter((text) => text !== "serfHealth");
  if (wanted.length > limits.services.checksPerInstance)
    throw new ConsulError(400, `at most ${limits.services.checksPerInstance} checks`);
  return Promise.all(
    wanted.map(async (text) => {
      const check = checkName(text);
      const missing = new ConsulError(500, `Missing check '${text.slice(0, 80)}' registration`);
      if (check === null) throw missing;
      const { result } = await read(context, { type: "linearizable" }, { type: "check", node, check }, "check");
      if (result.check === null || !may(context, onService("services:read", result.check.service))) throw missing;
      if (result.check.view.status === "critical") throw new ConsulError(500, `Check '${check}' is in critical state`);
      return check;
    }),
  );
}

function recordIn(from: Fields): Omit<SessionRecord, "node"> {
  const name = from.text("Name") ?? "";
  const lockDelay = lockDelayIn(from);
  const [ttl, behavior] = [from.text("TTL") ?? "", from.text("Behavior") ?? ""];
  const checks = [
    ...(from.texts("NodeChecks") ?? from.texts("Checks") ?? ["serfHealth"]),
    ...(from.texts("Checks") ?? []),
  ];
  const serviceChecks = (from.objects("ServiceChecks") ?? []).map((check) => check.text("ID") ?? "");
  from.ignore("ID", "CreateIndex", "ModifyIndex", "Namespace", "Partition");
  from.end();
  if (name.length > limits.store.ownerCharacters)
    throw from.fail("Name", `more than ${limits.store.ownerCharacters} characters`);
  checkTtl(ttl);
  if (behavior !== "" && behavior !== "release" && behavior !== "delete") {
    throw new ConsulError(500, `Invalid Behavior setting '${behavior.slice(0, 80)}'`);
  }
  return {
    name,
    lockDelay: String(lockDelay),
    behavior: behavior === "" ? "release" : behavior,
    ttl,
    checks: [...new Set(checks)],
    ...(serviceChecks.length === 0 ? {} : { serviceChecks }),
  };
}

function lockDelayIn(from: Fields): bigint {
  const requested = from.value("LockDelay");
  const delay = from.duration("LockDelay");
  if (delay === undefined) return defaultDelay;
  if (delay < 0n) throw from.fail("LockDelay", "must not be negative");
  if (typeof requested === "string" || delay >= leastNanoseconds) return delay;
  // The number is read as seconds, so the warning about nanoseconds is dropped. No other field adds a warning.
  from.warnings.length = 0;
  return delay * 1_000_000_000n;
}

function checkTtl(ttl: string): void {
  if (ttl === "") return;
  const requested = durationOf(ttl);
  if (requested === null) {
    throw new ConsulError(500, `Session TTL '${ttl.slice(0, 80)}' invalid: ${durationFault(ttl)}`);
  }
  const [least, most] = [limits.compat.consulSessionSecondsMin, limits.compat.consulSessionSecondsMax].map(
    (seconds) => BigInt(seconds) * 1_000_000_000n,
  );
  if (requested === 0n || (least !== undefined && most !== undefined && requested >= least && requested <= most))
    return;
  throw new ConsulError(500, `Invalid Session TTL '${requested}', must be between [10s=24h0m0s]`);
}

// --- renew, destroy ---

function idIn(call: Call): string {
  const id = call.name("Missing session");
  if (isUuid(id)) return id.toLowerCase();
  throw new ConsulError(500, "failed session lookup: index error: UUID must be 36 characters");
}

async function sessionNow(
  context: RequestContext,
  id: string,
  consistency: Consistency = { type: "linearizable" },
): Promise<ConsulSession | null> {
  const { ranges } = await snapshotOf(context, consistency, [allOf(onlyKey(sessionKey(id)))]);
  const [entry] = ranges[0] ?? [];
  return entry === undefined ? null : sessionOf(entry);
}

async function renew(call: Call): Promise<Response> {
  const id = idIn(call);
  const context = renewing(call.context, call.request.headers);
  // A stale read is enough: a session's record never changes, and the renewal fails if the session has ended.
  const session = (await sessionNow(context, id, { type: "local", maxAgeMs: null })) ?? (await sessionNow(context, id));
  if (session !== null && (await renewed(context, session))) return call.json([sessionJson(session)]);
  throw new ConsulError(404, `Session id '${id}' not found`);
}

async function renewed(context: RequestContext, session: ConsulSession): Promise<boolean> {
  const { id } = session;
  if (lockDelayMs(session) === 0)
    return writeIfLeaseExists(context, { type: "renew", lease: sessionLease(id) }, "renewed");
  return writeIfLeaseExists(context, putDelayLease(id, delayLeaseTtlMs(session), { renew: true }), "put");
}

async function destroy(call: Call): Promise<Response> {
  const id = idIn(call);
  const { context } = call;
  const session = await sessionNow(context, id);
  if (session !== null) await endSession(context, session);
  return call.json(true);
}

// --- reading ---

async function info(call: Call): Promise<Response> {
  return list(call, onlyKey(sessionKey(idIn(call))));
}

async function ofNode(call: Call): Promise<Response> {
  const node = call.name("Missing node name");
  return list(call, sessionsRange, node);
}

/** @param node lists only the sessions of this node; null for all sessions. */
async function list(call: Call, range: KeyRange, node: string | null = null): Promise<Response> {
  const { context } = call;
  const isWanted = (session: ConsulSession): boolean =>
    node === null || session.node.toLowerCase() === node.toLowerCase();
  return answerBlocking(call, [range], async (consistency) => {
    const { ranges, revision, headers } = await snapshotOf(context, consistency, [allOf(range)]);
    const [index = 0] = await lastChanges(context, [range], revision);
    const sessions = (ranges[0] ?? []).map(sessionOf).filter((session) => session !== null);
    const newest = Math.max(index, ...sessions.map(({ modifyIndex }) => modifyIndex));
    const wanted = sessions.filter(isWanted);
    const own = wanted.filter(({ id }) => may(context, ownLease(sessionLease(id))));
    return { index: newest, revision, headers, isFiltered: own.length < wanted.length, body: own.map(sessionJson) };
  });
}
