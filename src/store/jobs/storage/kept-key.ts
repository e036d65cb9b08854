/**
 * The stored form of a kept key: the deduplication key of a job or run that was deleted before its retention had passed
 * (SPEC J98). It is stored in the row that pointed to the job or run, so an added job still looks up one row. That row's
 * value is either a name alone, or the fields of `KeptKey` with spaces between them.
 */
import type { ByteString } from "../../../support/brand.ts";
import { limits } from "../../../support/limits.ts";
import type { JobName } from "./keys.ts";
import { rowIn, wholeNamespace, type JobOrder, type OrderRow } from "./order.ts";

export interface KeptKey {
  /** The deleted job or run. */
  readonly name: JobName;
  /** The log time from which the key is free. */
  readonly until: number;
  /** A hash of the data or input, the group and the priority. */
  readonly digest: string;
  /** A job's limit of attempts, or the length of a run's deadline in ms. 0: it had none. */
  readonly limit: number;
  /** The run was not done, but cancelled with its clean-up. Only from semantics 12 on. */
  readonly isCancelled?: true;
}

const cancelledMark = " cancelled";

export const keptKeyText = ({ name, until, digest, limit, isCancelled }: KeptKey): string =>
  `${name} ${until} ${digest} ${limit}${isCancelled ? cancelledMark : ""}`;

/** @returns null if the text only names a job or run, which then exists. */
export function readKeptKey(text: string): KeptKey | null {
  if (!text.includes(" ")) return null;
  const [name = "", until, digest = "", limit] = text.split(" ");
  return {
    name,
    until: Number(until),
    digest,
    limit: Number(limit),
    ...(text.endsWith(cancelledMark) && { isCancelled: true }),
  };
}

/** The job or run that has or had the key. */
export const holderIn = (text: string): JobName => readKeptKey(text)?.name ?? text;

// --- entries in the order ---

/**
 * Each queue and each workflow lists its kept keys by their end. The list's owner is a slash and the common prefix of
 * their rows. It also names the list's timers, which the slash tells from those of queues.
 */
export const ownerOfKept = (key: ByteString): string => `/${key.slice(0, key.indexOf("\0"))}`;
export const isOwnerOfKept = (timer: string): boolean => timer.startsWith("/");

/** Names in the order are text in SQL, where a zero byte is unsafe. No byte has the value of this character. */
const zero = "\u0100";

const entryOf = (key: ByteString, until: number): OrderRow =>
  rowIn(ownerOfKept(key), "keptKeys", until, key.slice(key.indexOf("\0") + 1).replaceAll("\0", zero));

/** The key of the row that has this entry in the owner's list. */
export const rowOfKept = (owner: string, name: string): ByteString =>
  `${owner.slice(1)}\0${name.replaceAll(zero, "\0")}` as ByteString;

/** All keys of one owner that end in one period share a timer at the end of that period. */
function timerOf({ owner, rank }: OrderRow): OrderRow {
  const { keptKeysPeriodMs } = limits.jobs;
  return rowIn(wholeNamespace, "queueTimers", Math.ceil(rank / keptKeysPeriodMs) * keptKeysPeriodMs, owner);
}

export function listKeptKey(order: JobOrder, key: ByteString, until: number): void {
  const entry = entryOf(key, until);
  order.replace([], [entry, timerOf(entry)]);
}

export function unlistKeptKey(order: JobOrder, key: ByteString, until: number): void {
  const entry = entryOf(key, until);
  order.remove(entry.owner, entry, entry.name);

  const timer = timerOf(entry);
  const other = order.first(entry.owner, "keptKeys", "", timer.rank - limits.jobs.keptKeysPeriodMs + 1);
  if (other === null || other.rank > timer.rank) order.replace([timer], []);
}
