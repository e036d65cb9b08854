/**
 * The counters that the counting Worker reports and the benchmarks read. They are a flat map from names to numbers, so
 * that two readings can be subtracted. Pure.
 */

/** Names are made by `called`, `wrote`, `read`, `alarmSet`. */
export type Counts = Readonly<Record<string, number>>;

export const called = (kind: string, what: string): string => `call ${kind} ${what}`;
export const wrote = (kind: string, table: string, verb: string): string => `wrote ${kind} ${table} ${verb}`;
export const read = (kind: string): string => `read ${kind}`;

/** One answer of the counting Worker. */
export interface Reading {
  readonly counts: Counts;
  /** The pending timers of the Worker and its objects. */
  readonly timers: number;
  /** For how long each object was awake, as in `worker/awake.ts`. */
  readonly awakeMs: Counts;
}

/** A request with this header reaches a gateway that has these variables, as JSON, and that knows no leader. */
export const variablesHeader = "counted-variables";

/** The state of one object. It is requested after the measurement, because the request wakes the object. */
export interface ObjectState {
  readonly kind: "acceptor" | "replica";
  readonly region: string;
  readonly bytes: number;
  readonly alarmAt: number | null;
}

export function difference(after: Counts, before: Counts): Counts {
  const changed = Object.entries(after).map(([name, n]) => [name, n - (before[name] ?? 0)] as const);
  return Object.fromEntries(changed.filter(([, n]) => n !== 0));
}

const sum = (counts: Counts, matches: (words: readonly string[]) => boolean): number =>
  Object.entries(counts).reduce((total, [name, n]) => (matches(name.split(" ")) ? total + n : total), 0);

/** Billed object requests: calls, alarms, and a twentieth for each WebSocket message. */
export const requestsIn = (counts: Counts): number =>
  sum(counts, ([what]) => what === "call") + sum(counts, ([what]) => what === "message") / 20;
/** Rows written, each alarm that is set or deleted included. */
export const rowsWrittenIn = (counts: Counts): number => sum(counts, ([what]) => what === "wrote" || what === "alarm");
export const rowsReadIn = (counts: Counts): number => sum(counts, ([what]) => what === "read");
/** The ms for which objects were awake, all objects together. */
export const awakeMsIn = (counts: Counts): number => counts["awake"] ?? 0;
export const workerRequestsIn = (counts: Counts): number => counts["worker"] ?? 0;
/** Slots of the log: the rows of batches that one replica of `replicas` has inserted or overwritten. */
export const slotsIn = (counts: Counts, replicas: number): number =>
  sum(counts, ([, , table, verb]) => table === "batches" && verb !== "DELETE" && verb !== "MARK") / replicas;

/** Rows written by object kind and table, greatest first. */
export function rowsByTable(counts: Counts): readonly (readonly [table: string, rows: number])[] {
  const found: (readonly [table: string, rows: number])[] = [];
  for (const [name, n] of Object.entries(counts)) {
    const [what, kind = "", table = "", verb = ""] = name.split(" ");
    if (what === "alarm") found.push([`${kind}: alarm`, n]);
    if (what === "wrote") found.push([`${kind}: ${table} ${verb.toLowerCase()}`, n]);
  }
  return found.toSorted(([, a], [, b]) => b - a);
}

/** Requests by object kind and purpose, greatest first. */
export const requestsByKind = (counts: Counts): readonly (readonly [what: string, requests: number])[] =>
  Object.entries(counts)
    .flatMap(([name, n]) => (name.startsWith("call ") ? [[name.slice("call ".length), n] as const] : []))
    .toSorted(([, a], [, b]) => b - a);
