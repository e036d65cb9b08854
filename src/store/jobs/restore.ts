/**
 * Rebuilds the sorted lists of jobs (the "order") from the records of a snapshot while it is loaded. Records arrive as
 * rows of `job_rows`, and then as keys (the form below semantics 4). In both sections the states of queues come first. A
 * job is stored as a row only if its queue's state is a row, too.
 */
import type { ByteString } from "../../support/brand.ts";
import { utf8 } from "../../support/bytes.ts";
import { rowsOfSchedule, scheduleCodec } from "./schedules/record.ts";
import { partIn } from "./workflows/keys.ts";
import { partForm, rowsOfPart, rowsOfRun, runForm } from "./workflows/record.ts";
import { isRowKey, type JobSpace } from "../shared/key-space.ts";
import { listKeptKey, readKeptKey, unlistKeptKey, type KeptKey } from "./storage/kept-key.ts";
import { partsOf, stateKey } from "./storage/keys.ts";
import { positionOf, type JobOrder, type OrderRow } from "./storage/order.ts";
import { rowsOfQueue } from "./queues/push-timer.ts";
import { timerRowsOfQueue } from "./queues/queue-timer.ts";
import { newQueue, readGroup, readJob, readQueue, storedText, type QueueState } from "./storage/record.ts";
import type { JobRow, JobRows } from "./storage/rows.ts";
import { runningRow } from "./storage/running.ts";

export class JobsRestored {
  readonly #order: JobOrder;
  readonly #rows: JobRows;
  readonly #queues = new Map<string, QueueState>();

  constructor(order: JobOrder, rows: JobRows) {
    this.#order = order;
    this.#rows = rows;
  }

  /** Stores a row of `job_rows`, and adds its entries to the order. */
  addRow(row: JobRow): void {
    const { key, value } = row;
    this.#rows.set(key, null, row);
    this.add(key, utf8(value));
    const parts = partsOf(key);
    const running = parts?.kind === "job" ? runningRow(parts.queue, parts.rest, readJob(value)) : null;
    if (running !== null) this.#order.add(running.owner, running, running.name);
  }

  /** Adds the entries of a record to the order. @param value the key's newest value. */
  add(key: ByteString, value: Uint8Array): void {
    const parts = partsOf(key);
    if (parts === null) return;
    const { kind, queue, rest } = parts;
    this.#order.replace([], rowsOf(kind, queue, rest, value));
    const kept = keptKeyIn(kind, value);
    if (kept !== null) listKeptKey(this.#order, key, kept.until);
    if (kind === "queue-state") {
      const state = readQueue(value);
      // If the state has already arrived as a row, this key is its outdated form: see `remove`.
      if (!this.#queues.has(queue)) this.#queues.set(queue, state);
      this.#order.addGroup(queue, "", state.ungrouped);
    }
    if (kind === "group") this.#order.addGroup(queue, rest, readGroup(value));
    if (kind === "job") {
      const position = positionOf(rest, readJob(value), this.#stateOf(queue));
      if (position !== null) this.#order.add(queue, position, rest);
    }
  }

  /** The queue's state. Each page of a backup gets a new `JobsRestored`, so the state may be in the tables only. */
  #stateOf(queue: string): QueueState {
    const known = this.#queues.get(queue);
    if (known !== undefined) return known;
    const stored = this.#rows.value(stateKey(queue));
    if (stored !== null) this.#queues.set(queue, readQueue(stored));
    return this.#queues.get(queue) ?? newQueue;
  }

  /** Removes the entries of a key that turns out to be deleted. If a row has replaced the key, lists that row. */
  remove(key: ByteString, value: Uint8Array): void {
    this.#unlist(key, value);
    const row = isRowKey(key) ? this.#rows.row(key) : null;
    if (row !== null) this.addRow(row);
  }

  #unlist(key: ByteString, value: Uint8Array): void {
    const parts = partsOf(key);
    if (parts === null) return;
    const { kind, queue, rest } = parts;
    this.#order.replace(rowsOf(kind, queue, rest, value), []);
    const kept = keptKeyIn(kind, value);
    if (kept !== null) unlistKeptKey(this.#order, key, kept.until);
    if (kind === "queue-state") this.#order.removeGroup(queue, "", readQueue(value).ungrouped);
    if (kind === "group") this.#order.removeGroup(queue, rest, readGroup(value));
    if (kind !== "job") return;
    const position = positionOf(rest, readJob(value), this.#queues.get(queue) ?? newQueue);
    if (position !== null) this.#order.remove(queue, position, rest);
  }
}

const keptKeyIn = (kind: JobSpace, value: Uint8Array): KeptKey | null =>
  kind === "unique-job" || kind === "unique-run" ? readKeptKey(storedText(value)) : null;

/** The entries of the order that can be derived from one record alone. */
function rowsOf(kind: JobSpace, owner: string, rest: string, value: Uint8Array): readonly OrderRow[] {
  if (kind === "queue-state") return [rowsOfQueue, timerRowsOfQueue].flatMap((rows) => rows(owner, readQueue(value)));
  if (kind === "schedule") return rowsOfSchedule(owner, scheduleCodec.read(value));
  if (kind === "run") return rowsOfRun({ workflow: owner, run: rest }, runForm.read(value));
  const part = kind === "run-contents" ? partIn(rest) : null;
  return part === null
    ? []
    : rowsOfPart({ workflow: owner, run: part.run }, part.step, part.index, partForm.read(value));
}
