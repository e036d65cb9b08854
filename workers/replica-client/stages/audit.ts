/** Part of `authorizeAndAudit`: logs the writes that a request of any API sends to the replicas (SPEC Z19). */
import { jsonOfNeed, type Need, type NeedJson } from "../../../src/tokens/needs.ts";
import type { ClientReply, ClientRequest, WriteRequest } from "../../../src/replica/messages.ts";
import type { Operation } from "../../../src/store/shared/command.ts";
import { limits } from "../../../src/support/limits.ts";
import type { RequestContext } from "../../context.ts";
import { audit, shortened } from "../../http/permissions/audit.ts";
import { Problem } from "../../http/responses/problems.ts";
import { needsOfOperation } from "../permissions/message-needs.ts";
import type { TxnOperation } from "../../../src/store/shared/transaction.ts";
import { nodeOfRow } from "../../../src/services/keys.ts";
import { auditedOutcome, type AuditedOutcome } from "./audited-outcome.ts";
import type { Settled } from "./stage.ts";

/** @returns `answer`, after the lines for the writes of `request` are in the log. */
export function audited<Answer extends Settled>(
  context: RequestContext,
  request: ClientRequest,
  answer: Promise<Answer>,
): Promise<Answer> {
  const mayWrite = request.type === "write" || request.type === "batch" || request.type === "claim";
  if (!mayWrite || context.client?.isAudited !== true) return answer;
  return answer.then(
    (answered) => {
      auditWrites(context, writesIn(request, answered.reply));
      return answered;
    },
    (error: unknown) => {
      auditWrites(context, writesIn(request, error instanceof Problem ? error : null));
      throw error;
    },
  );
}

function writesIn(request: ClientRequest, reply: ClientReply | Problem | null): readonly Written[] {
  if (request.type === "write") return [writtenBy(request, reply)];
  const answer = reply instanceof Problem ? null : reply;
  // A waiting claim for jobs is logged only if it was applied. If that is unknown, it is resent as a plain write.
  if (request.type === "claim")
    return answer?.type === "outcome" && answer.outcome.type === "jobs" ? [writtenBy(request.write, answer)] : [];
  if (request.type !== "batch") return [];
  return request.requests.flatMap((one, at) =>
    writesIn(one, answer?.type === "batch" ? (answer.replies[at] ?? null) : reply),
  );
}

/** Logs one line per operation and outcome. With a line per write, a batch could exceed Cloudflare's log limit. */
function auditWrites(context: RequestContext, written: readonly Written[]): void {
  const groups = Map.groupBy(written, ({ operation, outcome }) => `${operation} ${outcome}`);
  for (const group of groups.values()) auditGroup(context, group, written.length);
}

interface Written {
  readonly operation: string;
  readonly changed: readonly Need[];
  /**
   * The nodes (hosts of services) that the write changes, such as `web-1`. They need their own list, because `changed`
   * is derived from the permissions that the write needs, and there is no permission for a single node.
   */
  readonly nodes: readonly string[];
  readonly outcome: string;
  readonly revision?: number;
}

const writtenBy = ({ operation }: WriteRequest, reply: ClientReply | Problem | null): Written => ({
  operation: operation.type === "jobs" ? `jobs:${operation.command.type}` : operation.type,
  changed: distinct(needsOfOperation(operation).map(firstOf).filter(isNamedChange)),
  nodes: nodesIn(operation),
  ...resultOf(operation, reply),
});

/** Logs one line. @param group writes with the same operation and outcome. @param sent the size of the whole batch. */
function auditGroup(context: RequestContext, group: readonly Written[], sent: number): void {
  const { operation, outcome, revision } = group.reduce((a, b) => ((a.revision ?? 0) > (b.revision ?? 0) ? a : b));
  const changed = group.flatMap((one) => one.changed);
  // For locks, jobs and services the line also lists what the route declared, such as the queues of a workflow.
  const declared = (): readonly Need[] =>
    (context.access?.permitted ?? context.declared?.() ?? []).filter(isNamedChange);
  const all = changed.length > 0 && changed.every(isOnKeys) ? changed : distinct([...declared(), ...changed]);
  const nodes = [...new Set(group.flatMap((one) => one.nodes))].slice(0, limits.tokens.auditResources);
  const keys: string[] = [];
  const resources: NeedJson[] = [];
  for (const need of all) {
    const json = jsonOfNeed(context.namespace, need);
    if (group.length > 1 && json.on === "keys" && json.name !== undefined) keys.push(json.name);
    else resources.push(json);
  }
  const moreResources = resources.length - limits.tokens.auditResources;
  audit(context, {
    audit: "write",
    operation,
    ...(group.length > 1 && { writes: group.length, keys: fitted(keys, group.length / sent) }),
    resources: resources.slice(0, limits.tokens.auditResources),
    ...(moreResources > 0 && { moreResources }),
    ...(nodes.length > 0 && { nodes }),
    outcome,
    ...(revision !== undefined && { revision }),
  });
}

/** Shortens keys to fit their share of the log. None is dropped, so that a large batch cannot hide a write. */
function fitted(keys: readonly string[], share: number): readonly string[] {
  const room = share * limits.tokens.auditKeysCharacters;
  if (keys.reduce((sum, key) => sum + key.length, 0) <= room) return keys;
  return keys.map((key) => shortened(key, Math.floor(room / keys.length)));
}

const isNamedChange = (need: Need): boolean =>
  need.type === "own-lease" || (need.type === "span" && !need.action.endsWith(":read"));

const isOnKeys = (need: Need): boolean => need.type !== "span" || need.action === "keys:write";

const firstOf = (need: Need): Need => (need.type === "either" ? need.needs[0] : need);

const distinct = (needs: readonly Need[]): readonly Need[] =>
  needs.length < 2 ? needs : [...new Map(needs.map((need) => [JSON.stringify(jsonOfNeed("", need)), need])).values()];

function nodesIn(one: Operation | TxnOperation): readonly string[] {
  if (one.type === "atomic") return [...one.required, ...one.optional].flatMap(nodesIn);
  if (one.type === "txn") return [...one.transaction.success, ...one.transaction.failure].flatMap(nodesIn);
  if (one.type !== "put" && one.type !== "delete") return [];
  const node = nodeOfRow("key" in one ? one.key : one.range.key);
  return node === null ? [] : [node];
}

function resultOf(operation: Operation, reply: ClientReply | Problem | null): AuditedOutcome {
  if (reply instanceof Problem) return { outcome: reply.options.outcome ?? "not-applied" };
  if (reply?.type === "failed") return { outcome: reply.outcome };
  return reply?.type === "outcome" ? auditedOutcome(operation, reply.outcome) : { outcome: "unknown" };
}
