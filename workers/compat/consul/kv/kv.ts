/** `/v1/kv/{key}`: values and locks in Consul's API. Synod's own `/kv` shows the same keys. */
import type { ByteString } from "../../../../src/support/brand.ts";
import { byteString, bytesOf, utf8 } from "../../../../src/support/bytes.ts";
import { limits } from "../../../../src/support/limits.ts";
import type { Consistency } from "../../../../src/replica/messages.ts";
import { allOf } from "../../../../src/store/engine/keys/ranges.ts";
import { partsOf, pathBytes } from "../../../http/routing/paths.ts";
import { redirectToCleanPath } from "../clean-paths.ts";
import { ConsulError } from "../errors.ts";
import { isUint64, pairOf, keyText, pairJson, wasReleased, type Pair } from "./pairs.ts";
import { answerBlocking, consistencyIn, waitIn } from "../reading.ts";
import type { ReadResult } from "../read-result.ts";
import { keyNames } from "./key-names.ts";
import { lastChanges, snapshotOf } from "./snapshot.ts";
import { onlyKey, companionKey, companionRange, keyOfPair, pairKey, pairRange } from "./storage-keys.ts";
import type { KvStep } from "./steps.ts";
import { applySteps, tooManyConflicts, removeUnconditionally, removeTree, writeUnconditionally } from "./writing.ts";
import { rowsByKey } from "./read-set.ts";
import { onKeys } from "../../../replica-client/permissions/row-needs.ts";
import { needsOfSession, needsOfStep } from "./step-needs.ts";
import { needing, type Call, type Endpoints } from "../call.ts";
import { readableRanges } from "./readable-ranges.ts";
import { onPartOf, spanOfPrefix, type Need } from "../../../../src/tokens/needs.ts";

export const kvEndpoints = {
  "kv/": { GET: needing(needsOfGet, get), PUT: needing(needsOfPut, put), DELETE: needing(needsOfRemove, remove) },
} satisfies Endpoints;

const missingKey = (): ConsulError => new ConsulError(400, "Missing key name");

/** @throws {ConsulError} when the key is too long. */
export function checkedKey(bytes: Uint8Array): ByteString {
  if (bytes.length <= limits.requests.keyBytes) return byteString(bytes);
  throw new ConsulError(400, `a key has at most ${limits.requests.keyBytes} bytes here, not ${bytes.length}`);
}

const keyIn = ({ rest }: Call): ByteString => checkedKey(pathBytes(rest));

// --- reading ---

const isList = (call: Call): boolean => call.has("keys") || call.has("recurse");

function needsOfGet(call: Call): readonly Need[] {
  const key = keyIn(call);
  return [
    isList(call) ? onPartOf("keys:read", spanOfPrefix(bytesOf(key))) : onKeys("keys:read", onlyKey(pairKey(key))),
  ];
}

async function get(call: Call): Promise<Response> {
  const key = keyIn(call);
  const redirection = /^\/|\/\//.test(call.rest) ? redirectToCleanPath(call.request) : null;
  if (redirection !== null && !(await isStored(call, key))) return redirection;
  if (call.has("keys")) return names(call, key);
  if (call.has("recurse")) return tree(call, key);
  if (key === "") throw missingKey();
  const ranges = [onlyKey(pairKey(key)), onlyKey(companionKey("h", key))];
  return answerBlocking(call, ranges, async (consistency) => one(call, key, consistency));
}

/** Whether the key or prefix exists. Keys may have repeated slashes, unlike in Consul, and are then not redirected. */
async function isStored(call: Call, key: ByteString): Promise<boolean> {
  const wanted = isList(call) ? readableRanges(call.context, key).pairs : [onlyKey(pairKey(key))];
  const queries = wanted.map((range) => ({ ...allOf(range), keysOnly: true, limit: 1 }));
  const { ranges } = await snapshotOf(call.context, consistencyIn(call).first, queries);
  return ranges.some((entries) => entries.length > 0);
}

async function one(call: Call, key: ByteString, consistency: Consistency): Promise<ReadResult> {
  const { context } = call;
  const stored = [pairKey(key), companionKey("m", key), companionKey("h", key)];
  const read = await snapshotOf(
    context,
    consistency,
    stored.map((name) => allOf(onlyKey(name))),
  );
  const { revision, headers } = read;
  const [[pair = null] = [], [meta = null] = [], [holder = null] = []] = read.ranges;
  const rows = { pair, meta, holder };
  const found = pairOf(key, rows);
  if (found === null) {
    const [index = 0] = await lastChanges(context, [onlyKey(pairKey(key))], revision);
    return { index, revision, headers, status: 404 };
  }
  // A client may wait with an index above the key's: that of another endpoint, or of a write that the restore of a
  // backup has dropped. It must still learn of a released lock or a restore. So the last change of the lock's holder
  // key is read too. A restore counts as a change of every key.
  const isOlder = waitIn(call).index >= found.modifyIndex + (wasReleased(rows) ? 0 : 1);
  const [released = 0] = isOlder ? await lastChanges(context, [onlyKey(companionKey("h", key))], revision) : [];
  const index = Math.max(found.modifyIndex, released);
  if (!call.has("raw")) return { index, revision, headers, body: [pairJson(found)] };
  return { index, revision, headers, raw: { bytes: found.value.slice(), headers: rawHeaders } };
}

/** The headers keep browsers from showing a stored value as a web page. */
const rawHeaders = {
  "content-type": "text/plain",
  "x-content-type-options": "nosniff",
  "content-security-policy": "sandbox",
};

async function tree(call: Call, prefix: ByteString): Promise<Response> {
  const { context } = call;
  const ranges = [pairRange(prefix), companionRange("h", prefix)];
  return answerBlocking(call, ranges, async (consistency) => {
    const { pairs, metas, holders, isFiltered } = readableRanges(context, prefix);
    const requested = [...pairs, ...metas, ...holders].map(allOf);
    const { ranges: found, revision, headers } = await snapshotOf(context, consistency, requested);
    const third = (at: number) => found.slice(at * pairs.length, (at + 1) * pairs.length).flat();
    const rows = rowsByKey(third(0), third(1), third(2));
    const changes = await lastChanges(context, [...pairs, ...holders], revision);
    const listed: Pair[] = [];
    for (const [key, each] of rows) {
      const pair = pairOf(key, each);
      if (pair !== null) listed.push(pair);
    }
    const index = Math.max(...changes, ...listed.map(({ modifyIndex }) => modifyIndex));
    if (listed.length === 0) return { index, revision, headers, isFiltered, status: 404 };
    return { index, revision, headers, isFiltered, body: listed.map((pair) => pairJson(pair)) };
  });
}

async function names(call: Call, prefix: ByteString): Promise<Response> {
  const { context } = call;
  const separator = separatorIn(call);
  const ranges = [pairRange(prefix), companionRange("h", prefix)];
  return answerBlocking(call, ranges, async (consistency) => {
    const { pairs, holders, isFiltered } = readableRanges(context, prefix);
    const listing = { prefix: pairKey(prefix), separator, ranges: pairs };
    const { names: found, revision, headers } = await keyNames(context, consistency, listing);
    const index = Math.max(...(await lastChanges(context, [...pairs, ...holders], revision)));
    // As in Consul, a prefix without keys gets 404, but the empty prefix gets an empty list.
    if (found.length === 0 && prefix !== "") return { index, revision, headers, isFiltered, status: 404 };
    return { index, revision, headers, isFiltered, body: found.map((name) => keyText(keyOfPair(name))) };
  });
}

/** Null without a separator, and for one that is longer than any key. */
function separatorIn(call: Call): ByteString | null {
  const bytes = utf8(call.parameter("separator") ?? "");
  return bytes.length === 0 || bytes.length > limits.requests.keyBytes ? null : byteString(bytes);
}

// --- writing ---

const conditions = ["cas", "acquire", "release"] as const;

function refuseConflicts(call: Call, names: readonly string[]): void {
  if (names.filter((name) => call.has(name)).length <= 1) return;
  throw new ConsulError(400, `Conflicting flags: ${partsOf(call.request.url).query}`);
}

function keyToPut(call: Call): ByteString {
  const key = keyIn(call);
  if (key === "") throw missingKey();
  refuseConflicts(call, conditions);
  return key;
}

function needsOfPut(call: Call): readonly Need[] {
  const session = call.parameter("acquire") ?? call.parameter("release") ?? "";
  return [onKeys("keys:write", onlyKey(pairKey(keyToPut(call)))), ...needsOfSession(session)];
}

async function put(call: Call): Promise<Response> {
  const key = keyToPut(call);
  const flags = uint64In(call, "flags") ?? "0";
  const index = uint64In(call, "cas");
  const value = await call.body(limits.requests.valueBytes);
  const writes = { key, value, flags };
  const [acquire, release] = [call.parameter("acquire"), call.parameter("release")];
  if (index !== null) return answerStep(call, { verb: "cas", index, ...writes });
  if (acquire !== null) return answerStep(call, { verb: "lock", session: acquire, ...writes });
  if (release !== null) return answerStep(call, { verb: "unlock", session: release, ...writes });
  // If many clients write the same key, the guarded transaction keeps failing. Then the value is written without
  // conditions.
  const applied = await applySteps(call.context, [{ verb: "set", ...writes }], guardedAttempts);
  if (applied === null) await writeUnconditionally(call.context, writes);
  return call.json(true);
}

const guardedAttempts = 3;

function uint64In(call: Call, name: string): string | null {
  const text = call.parameter(name);
  if (text === null || isUint64(text)) return text;
  throw new ConsulError(400, `strconv.ParseUint: parsing ${JSON.stringify(text.slice(0, 80))}: invalid syntax`);
}

/**
 * Applies one operation, and answers `true`, or `false` if a condition did not hold. Other failures get Consul's own
 * error text, because clients compare its beginning.
 */
async function answerStep(call: Call, step: KvStep): Promise<Response> {
  const applied = await applySteps(call.context, [step]);
  if (applied === null) throw tooManyConflicts();
  const [failure] = applied.decision.failures;
  if (failure !== undefined && !failure.no) throw new ConsulError(500, failure.what);
  return call.json(failure === undefined);
}

function keyToRemove(call: Call): ByteString {
  const key = keyIn(call);
  refuseConflicts(call, ["recurse", "cas"]);
  if (key === "" && !call.has("recurse")) throw missingKey();
  return key;
}

function needsOfRemove(call: Call): readonly Need[] {
  return needsOfStep({ verb: call.has("recurse") ? "delete-tree" : "delete", key: keyToRemove(call) });
}

async function remove(call: Call): Promise<Response> {
  const key = keyToRemove(call);
  if (call.has("recurse")) {
    await removeTree(call.context, key);
    return call.json(true);
  }
  const index = uint64In(call, "cas");
  if (index !== null) return answerStep(call, { verb: "delete-cas", key, index });
  await removeUnconditionally(call.context, key);
  return call.json(true);
}
