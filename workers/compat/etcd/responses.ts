/**
 * Encodes answers like etcd's JSON gateway: zero values are left out, int64 are strings, and bytes are base64. Each
 * answer begins with a header that names the cluster, the member and the revision of its store. Pure.
 */
import { utf8 } from "../../../src/support/bytes.ts";
import { limits } from "../../../src/support/limits.ts";
import { Lru } from "../../../src/support/memory/lru.ts";
import type { Entry } from "../../../src/store/shared/entry.ts";
import { userKeyBytes } from "../../../src/store/shared/key-space.ts";
import type { RequestContext } from "../../context.ts";

/** A message without its zero values. */
export function message(fields: Readonly<Record<string, unknown>>): object {
  const kept: Record<string, unknown> = {};
  for (const name in fields) if (!isZero(fields[name])) kept[name] = fields[name];
  return kept;
}

const isZero = (value: unknown): boolean => !value || value === "0" || (Array.isArray(value) && value.length === 0);

/** Synod uses Paxos and has no Raft terms, so it reports a constant term. */
export const raftTerm = "1";

/** @param at the store's revision, or null where etcd sends none. */
export const header = (context: RequestContext, region: string, at: number | null): object =>
  message({
    cluster_id: clusterId(context),
    member_id: memberId(context, region),
    revision: at === null ? null : String(at),
    raft_term: raftTerm,
  });

export const clusterId = ({ config, namespace }: RequestContext): string => identity(`${config.cluster}/${namespace}`);
export const memberId = ({ config, namespace }: RequestContext, region: string): string =>
  identity(`${config.cluster}/${namespace}/${region}`);

/** Each response needs two ids, and computing one takes longer than encoding the rest. */
const identities = new Lru<string>(limits.gateway.rememberedObjects);

/** Derives one of etcd's 64-bit ids from a name. It uses FNV-1a, so every gateway gets the same id. */
function identity(name: string): string {
  const known = identities.get(name);
  if (known !== null) return known;
  let hash = 0xcbf29ce484222325n;
  for (const byte of utf8(name)) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  identities.set(name, String(hash));
  return String(hash);
}

/** The region that answered, from the headers of a read or write. */
export const regionIn = (headers: Readonly<Record<string, string>>): string => headers["synod-region"] ?? "";

export const base64OfKey = (key: Entry["key"]): string => (userKeyBytes(key) ?? new Uint8Array(0)).toBase64();

/** Encodes an entry like `message` does, but faster, because one answer may have a hundred thousand entries. */
export function keyValue({ key, value, createRevision, modRevision, version, lease }: Entry): object {
  const json: Record<string, string> = {};
  const bytes = base64OfKey(key);
  if (bytes !== "") json["key"] = bytes;
  if (createRevision > 0) json["create_revision"] = String(createRevision);
  if (modRevision > 0) json["mod_revision"] = String(modRevision);
  if (version > 0) json["version"] = String(version);
  if (value.length > 0) json["value"] = value.toBase64();
  const number = lease === null ? null : leaseToJson(lease);
  if (number !== null && number !== "0" && number !== "") json["lease"] = number;
  return json;
}

/** Leases of services and of Synod's own locks have ids that are words. etcd clients see their keys without a lease. */
const leaseToJson = (lease: string): string | null => (isLeaseNumber(lease) ? lease : null);

/** Granted leases have positive int64 ids in decimal. */
const isLeaseNumber = (lease: string): boolean => /^[0-9]{1,19}$/.test(lease);
