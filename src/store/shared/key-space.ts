/**
 * The layout of keys: the first byte names the key space. Every key space is listed here. Elsewhere the store treats
 * keys as opaque bytes.
 */
import type { ByteString } from "../../support/brand.ts";
import { byteString, bytesOf } from "../../support/bytes.ts";

/** Indexed by the first byte, so that no byte can be assigned twice. */
const spaces = {
  /** Consul's additional data: flags, locks, sessions and events. */
  c: "consul",
  e: "elections",
  /** Divided further in `jobSpaces`. */
  j: "jobs",
  /** What clients write under `/kv`. */
  k: "user",
  l: "locks",
  /** The namespace's quota, the prefixes that move to other namespaces, and the marks of declared schedules. */
  n: "settings",
  s: "services",
  /** Only in the system namespace. Divided further in `systemSpaces`. */
  t: "system",
} as const;

/** By second byte. A replica that loads a snapshot needs the states of queues and groups before their jobs. */
const jobSpaces = {
  a: "queue-state",
  b: "group",
  c: "signal",
  d: "unique-job",
  e: "job-data",
  j: "job",
  n: "run-counts",
  r: "run",
  s: "run-contents",
  t: "schedule",
  u: "unique-run",
  w: "workflow",
} as const;

export type JobSpace = (typeof jobSpaces)[keyof typeof jobSpaces];

const prefixesOf = <Name extends string>(before: string, names: Readonly<Record<string, Name>>) =>
  Object.fromEntries(Object.entries(names).map(([byte, name]) => [name, before + byte])) as Record<Name, ByteString>;

const prefixes = prefixesOf("", spaces);
const { user: userSpace } = prefixes;
export const { settings: settingSpace } = prefixes;
export const { services: serviceSpace, consul: consulSpace, locks: lockSpace, elections: electionSpace } = prefixes;

/** The first two bytes of the keys of jobs, workflows and schedules. */
export const jobPrefixes = prefixesOf(prefixes.jobs, jobSpaces);

export const jobSpaceOf = (key: ByteString): JobSpace | null =>
  key.startsWith(prefixes.jobs) ? ((jobSpaces as Readonly<Record<string, JobSpace>>)[key.charAt(1)] ?? null) : null;

const rowSpaces: ReadonlySet<JobSpace | null> = new Set([
  "queue-state",
  "group",
  "signal",
  "unique-job",
  "job",
] as const);

const runSpaces: ReadonlySet<JobSpace | null> = new Set([
  "run-counts",
  "run",
  "run-contents",
  "schedule",
  "unique-run",
] as const);

export const isOfRunOrSchedule = (key: ByteString): boolean => runSpaces.has(jobSpaceOf(key));

/** True for the records that `jobs/storage/rows.ts` can store without history. */
export const isRowKey = (key: ByteString): boolean => rowSpaces.has(jobSpaceOf(key)) || isOfRunOrSchedule(key);

/** The prefix of a lock's holder and waiters: the lock's name, and a zero byte, which names cannot contain. */
export const lockPrefix = (name: Uint8Array): ByteString => `${lockSpace}${byteString(name)}\0` as ByteString;
export const electionPrefix = (name: Uint8Array): ByteString => `${electionSpace}${byteString(name)}\0` as ByteString;

export const isWaitListKey = (key: ByteString): boolean => key.startsWith(lockSpace) || key.startsWith(electionSpace);

export const userRange = { key: userSpace, end: "l" as ByteString };

export const userKey = (bytes: Uint8Array): ByteString => `${userSpace}${byteString(bytes)}` as ByteString;

/** The prefix of the keys that say which of Consul's sessions holds a key. */
export const consulHolders = `${consulSpace}h`;

/** The key under which Consul's API stores the flags and the lock index of a client's key. */
export const consulMetadataKey = (key: ByteString): ByteString => `${consulSpace}m${key.slice(1)}` as ByteString;

/** @returns null if `key` is not in the clients' key space. */
export const userKeyBytes = (key: ByteString): Uint8Array<ArrayBuffer> | null =>
  key.startsWith(userSpace) ? bytesOf(key.slice(1)) : null;

/** The records of the system namespace, by second byte. Each comment says what follows that byte in the key. */
const systemSpaces = {
  /** A namespace's name. */
  b: "backup",
  /** A secret's digest. */
  h: "secret",
  /** The digest of an issuer, and a token's id. */
  i: "trust",
  /** A token's name. */
  m: "name",
  /** A token's number. These keys are never deleted. */
  n: "number",
  p: "namespace",
  /** A token's id. */
  t: "token",
} as const;

const systemPrefixes = prefixesOf(prefixes.system, systemSpaces);

/** @param name ASCII text. */
export const systemKey = (space: keyof typeof systemPrefixes, name: string): ByteString =>
  `${systemPrefixes[space]}${name}` as ByteString;

/** The prefix of each key space, by its name. Backups contain these names, so they must never change. */
const namedPrefixes: ReadonlyMap<string, string> = new Map([
  ...Object.entries(jobPrefixes),
  ...Object.entries(systemPrefixes).map(([name, prefix]) => [`system-${name}`, prefix] as const),
  ...Object.entries(prefixes),
  ["other", ""],
]);

const spacesByPrefix = new Map([...namedPrefixes].map(([name, prefix]) => [prefix, name]));

/** The name of a key's space, and the key without the prefix of that space. */
export function spaceOf(key: ByteString): { readonly space: string; readonly rest: string } {
  const space = spacesByPrefix.get(key.slice(0, 2)) ?? spacesByPrefix.get(key.slice(0, 1)) ?? "other";
  return { space, rest: key.slice(namedPrefixes.get(space)?.length) };
}

/** The reverse of `spaceOf`. @returns null for an unknown space. */
export function inSpace(space: string, rest: string): ByteString | null {
  const prefix = namedPrefixes.get(space);
  return prefix === undefined ? null : (`${prefix}${rest}` as ByteString);
}
