/**
 * What an answer must look like, learned from several answers of a released version to the same request. Values that were
 * always the same are kept. Of the others, and of values that depend on time or wording, only the type is kept, as a text
 * that begins with `~`.
 */
import { isList, isObject, type Json, type JsonObject } from "./json.ts";

/** Begins a pattern that stands for texts with the same beginning. */
export const startMark = "~starts with ";

/** Members and headers whose value depends on the time, the load, the machine, or the version's number. */
const unsteady: ReadonlySet<string> = new Set([
  ...["synod-age", "synod-region", "x-consul-lastcontact", "remaining", "warnings", "counters"],
  ...["leading", "applied", "lag", "counter", "floor", "lastVoted", "round", "proposer", "offsetMs", "delayMs"],
  ...[
    "member_id",
    "cluster_id",
    "offset_ms",
    "delay_ms",
    "error_bound_ms",
    "low_ms",
    "high_ms",
    "leadMs",
    "clockLeadMs",
  ],
  ...["hash", "digest", "confirmed", "cursor", "Revision", "dbSize", "raftIndex", "raftAppliedIndex"],
  ...["usedBytes", "storedBytes", "retryAfter", "retryAfterMs", "resetAfterMs", "reservedMs", "recent"],
  ...["nextAt", "nextStartAt"],
]);

/** Members that vary and may also be null temporarily. */
const passing: ReadonlySet<string> = new Set(["leader", "promised", "alarmAt", "lastUsed", "ageMs"]);

/** Text for people: its wording may improve. Clients look at `code`. */
const wording: ReadonlySet<string> = new Set(["about", "detail", "title", "Comment"]);

/** Texts in which clients of etcd and Consul look for the words of those systems. */
const foreign: ReadonlySet<string> = new Set(["error", "message", "What", "text"]);

const foreignWords =
  /^(etcdserver: (key is not provided|key not found|value is provided|lease is provided|too many operations|duplicate key|request is too large|invalid sort option|requested lease not found|lease already exists|too large lease TTL|mvcc: required revision|request timed out|unhealthy cluster|invalid auth token|permission denied|not supported by Synod)|election: no leader|No cluster leader|Permission denied|raft apply failed: invalid session|Invalid Session TTL|Request decode failed|Failed to parse body|Unknown (service|check) ID|Session id '|method \w+ not allowed|No path to datacenter|Failed to create boolean expression evaluator|not supported by Synod)/;

/** Replaces the time-dependent values of an answer with their types. @param name the member that holds the value. */
export function steady(value: Json, name = ""): Json {
  if (unsteady.has(name) || (wording.has(name) && typeof value === "string")) return typeOf(value);
  if (passing.has(name) && (name === "promised" || !isObject(value))) return "~any";
  // Whose votes a gateway saw for a decision.
  if (name === "acceptors" && isList(value) && typeof value[0] === "string") return "~array";
  if (foreign.has(name) && typeof value === "string") {
    const words = foreignWords.exec(value)?.[0];
    return words === undefined ? typeOf(value) : `${startMark}${words}`;
  }
  if (typeof value === "string") return steadyText(value);
  if (isList(value)) return value.map((item) => steady(item));
  if (!isObject(value)) return value;
  // These reasons follow each other as time passes without a claim.
  if (name === "waiting" && ["ready", "workers-busy", "no-worker"].some((reason) => reason === value["reason"])) {
    return { reason: "~string", message: "~string" };
  }
  // The message of a failed attempt is the worker's own text.
  const nameOf = (member: string): string => (member === "message" && Object.hasOwn(value, "attempt") ? "" : member);
  const members = Object.entries(value).map(([member, inner]) => [member, steady(inner, nameOf(member))] as const);
  const wordings = wordedMembers(value).filter((member) => Object.hasOwn(value, member));
  return Object.fromEntries([
    ...members,
    ...wordings.map((member) => [member, typeOf(value[member] ?? null)] as const),
  ]);
}

/** Members that are time-dependent or free text only if certain other members are present. */
function wordedMembers(value: JsonObject): readonly string[] {
  // Next to `grantedTTL`, etcd's `TTL` is the remaining time.
  if (Object.hasOwn(value, "grantedTTL")) return ["TTL"];
  // Any replica may serve `/attention`.
  if (Object.hasOwn(value, "ageMs")) return ["region"];
  // The planned times of a schedule depend on the date.
  if (Object.hasOwn(value, "local")) return ["at", "local"];
  // The version of a host check is opaque.
  if (Object.hasOwn(value, "version") && Object.hasOwn(value, "kind")) return ["version", "output"];
  // Synod writes the output of alias and active checks. Other checks return the client's text.
  const kind = value["kind"] ?? value["Type"] ?? null;
  return ["alias", "http", "grpc", "command"].some((one) => one === kind) ? ["output", "Output"] : [];
}

/** A weak entity tag is opaque. Versions count up, and any replica may lead. */
function steadyText(text: string): string {
  if (text.startsWith('W/"')) return `${startMark}W/"`;
  // The rest of this output is advice.
  if (text.startsWith("no report yet")) return `${startMark}no report yet`;
  // The serial number of an SOA record is the time in seconds.
  if (text.startsWith("ns.synod. hostmaster.synod. ")) return "~string";
  return /^\d+\.\d+\.\d+$|^[a-z]+\.local:8300$/.test(text) ? "~string" : text;
}

/** What all of them have in common. @param values at least one, each already `steady`. */
export function common(values: readonly Json[]): Json {
  const first = values[0] ?? null;
  if (values.every((value) => JSON.stringify(value) === JSON.stringify(first))) return first;
  if (values.every(isObject)) {
    const names = Object.keys(values[0] ?? {}).filter((name) => values.every((value) => Object.hasOwn(value, name)));
    return Object.fromEntries(names.map((name) => [name, common(values.map((value) => value[name] ?? null))]));
  }
  if (values.every(isList)) {
    if (values.some((value) => value.length !== values[0]?.length)) return "~array";
    return (values[0] ?? []).map((_, at) => common(values.map((value) => value[at] ?? null)));
  }
  const types = new Set(values.map(typeOf));
  if (types.size === 1) return [...types][0] ?? null;
  return [...types].every((type) => type === "~digits" || type === "~string") ? "~string" : "~any";
}

/** Numbers as text are a type of their own: etcd's clients parse them. */
export function typeOf(value: Json): Json {
  if (value === null) return null;
  if (typeof value === "string") return value.startsWith("~") ? value : /^\d+$/.test(value) ? "~digits" : "~string";
  if (isList(value)) return "~array";
  return `~${typeof value}`;
}
