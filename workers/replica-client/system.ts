/**
 * Reads and writes the system namespace `_system`, in which Synod stores its own data, such as API tokens. A record is
 * an ordinary key with a JSON value. These functions act as Synod itself, whichever token the request has. So their
 * callers must check the permissions.
 */
import type { Consistency } from "../../src/replica/messages.ts";
import type { Entry } from "../../src/store/shared/entry.ts";
import { allOf } from "../../src/store/engine/keys/ranges.ts";
import type { Compare, TxnOperation } from "../../src/store/shared/transaction.ts";
import type { ByteString, Revision } from "../../src/support/brand.ts";
import { textOf, utf8 } from "../../src/support/bytes.ts";
import { systemNamespace } from "../../src/support/names/system-namespace.ts";
import { limits } from "../../src/support/limits.ts";
import type { RequestContext } from "../context.ts";
import { actingAs } from "../http/permissions/permit.ts";
import { system } from "../http/permissions/principal.ts";
import { freshIdentity } from "../http/identity.ts";
import { read } from "./reads.ts";
import { writeAs } from "./writes.ts";
import { pagesOf } from "./pages.ts";

/** The same context, with its calls directed to the objects of another namespace. */
export const inNamespace = (context: RequestContext, namespace: string): RequestContext => ({
  ...context,
  namespace,
  replicas: undefined,
  address: (region) => ({ namespace, region }),
});

/** The context for Synod's own work in the system namespace. Its writes are not in the audit log. */
export const systemContext = (context: RequestContext): RequestContext =>
  actingAs({ ...inNamespace(context, systemNamespace), client: undefined }, system);

export const jsonBytes = (value: unknown): Uint8Array => utf8(JSON.stringify(value));

export interface Stored<T> {
  readonly key: ByteString;
  readonly value: T;
  readonly modRevision: Revision;
}

/** Only Synod writes these keys, so their values are not validated. */
const storedIn = <T>({ key, value, modRevision }: Entry): Stored<T> => ({
  key,
  value: JSON.parse(textOf(value) ?? "") as T,
  modRevision,
});

const linearizable: Consistency = { type: "linearizable" };

/**
 * Reads several keys at one revision. `T` lists the type of each key's value.
 * @param firstCopyMs as in `read`.
 * @returns the records in the order of `keys`, with null for a key that does not exist.
 * @throws {Problem} like `read`.
 */
export async function readRecords<const T extends readonly unknown[]>(
  context: RequestContext,
  keys: { readonly [At in keyof T]: ByteString },
  consistency: Consistency = linearizable,
  firstCopyMs?: number,
): Promise<{ readonly records: { readonly [At in keyof T]: Stored<T[At]> | null }; readonly revision: Revision }> {
  // A transaction without comparisons always runs its branch `success`, which here has one read for each key.
  const success = keys.map((key): TxnOperation => ({ type: "range", query: allOf({ key, end: null }) }));
  const query = { type: "transaction", transaction: { compares: [], success, failure: [] } } as const;
  const { result, revision } = await read(systemContext(context), consistency, query, "transaction", { firstCopyMs });

  const entries = result.responses.map((one) => (one.type === "range" ? one.entries[0] : undefined));
  const records = entries.map((entry) => (entry === undefined ? null : storedIn(entry)));
  return { records: records as { readonly [At in keyof T]: Stored<T[At]> | null }, revision };
}

/** @throws {Problem} like `read`. */
export const readRecord = async <T>(
  context: RequestContext,
  key: ByteString,
  consistency?: Consistency,
): Promise<Stored<T> | null> => (await readRecords<[T]>(context, [key], consistency)).records[0];

interface RecordPage<T> {
  readonly records: readonly Stored<T>[];
  readonly more: boolean;
  readonly revision: Revision;
}

/** @throws {Problem} like `read`. */
export async function listRecords<T>(
  context: RequestContext,
  prefix: ByteString,
  after: ByteString | null,
  limit: number,
  consistency: Consistency = linearizable,
): Promise<RecordPage<T>> {
  const query = { type: "list", prefix, after, limit, revision: null } as const;
  const { result, revision } = await read(systemContext(context), consistency, query, "page");
  return { records: result.entries.map(storedIn<T>), more: result.more, revision };
}

/** All records whose keys have this prefix, in order. @throws {Problem} like `read`. */
export async function* eachRecord<T>(
  context: RequestContext,
  prefix: ByteString,
  consistency?: Consistency,
): AsyncGenerator<Stored<T>, void> {
  const pages = pagesOf(
    async (after: ByteString | null) => listRecords<T>(context, prefix, after, limits.requests.pageKeys, consistency),
    ({ records, more }) => (more ? records.at(-1)?.key : null),
  );
  for await (const { records } of pages) yield* records;
}

/** A condition for `changeRecords`: the key was last changed at this revision. 0 means that the key does not exist. */
export const unchanged = (key: ByteString, modRevision: number): Compare => ({
  range: { key, end: null },
  result: "equal",
  operand: { type: "mod", number: modRevision },
});

export const putRecord = (key: ByteString, value: unknown): TxnOperation => ({
  type: "put",
  key,
  value: jsonBytes(value),
  lease: null,
  previous: false,
});

export const deleteRecord = (key: ByteString): TxnOperation => ({
  type: "delete",
  range: { key, end: null },
  previous: false,
});

/**
 * Applies the operations in `success` atomically, if all `compares` hold.
 * @returns the new revision, or null if a comparison did not hold.
 * @throws {Problem} like `write`.
 */
export async function changeRecords(
  context: RequestContext,
  compares: readonly Compare[],
  success: readonly TxnOperation[],
): Promise<Revision | null> {
  const operation = { type: "txn", transaction: { compares, success, failure: [] } } as const;
  const intent = { identity: freshIdentity(context.random), guard: null, operation };
  const { outcome } = await writeAs(systemContext(context), intent, "txn");
  return outcome.succeeded ? outcome.revision : null;
}
