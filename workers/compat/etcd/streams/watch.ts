/**
 * One watch of a stream: reads events from its position on and sends them in etcd's format. It splits the events of one
 * revision over several messages only if the client accepts fragments. It never reads ahead. If the stream or the
 * isolate has no free memory for an answer, the watch drops it and reads it again later (SPEC N1-N4, L45).
 */
import { assert } from "../../../../src/support/assert.ts";
import { revision } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import type { EventPosition, StoreEvent } from "../../../../src/store/engine/history/events.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { isSpent, pause, type RequestContext } from "../../../context.ts";
import { namespaceDeleted } from "../../../replica-client/tombstones.ts";
import { readEvents, readFurtherEvents } from "../../../replica-client/watching/watching.ts";
import { isLatest, type WatchFilter, type EventPage } from "../../../replica-client/watching/event-page.ts";
import type { Backlog } from "../../../../src/support/memory/backlogs.ts";
import { base64OfKey, header, keyValue, message } from "../responses.ts";
import { etcdErrorOf } from "../errors.ts";
import type { JsonStream } from "./json-stream.ts";
import type { BufferLimit, Taken } from "./buffer-limit.ts";

/** The pause before a retry when no replica has answered. */
const pauseMs = 1_000;
/** The pause before a retry when the replica that answered is behind the replica that answered before. */
const behindMs = 250;

export interface WatchWanted {
  readonly id: bigint;
  readonly followed: WatchFilter;
  readonly fragments: boolean;
  readonly progress: boolean;
  /** True if the watch begins at a past revision, which may be compacted. */
  readonly isPast: boolean;
  /** True if the watch continues one that was open until its first revision. */
  readonly resumes?: boolean;
}

export class EtcdWatch {
  readonly #context: RequestContext;
  readonly #lines: JsonStream;
  readonly #buffer: BufferLimit;
  readonly #wanted: WatchWanted;
  #from: EventPosition;
  #cancelled = false;
  /**
   * Whether the next read may wait for events. The first read of a past revision may not, because only a read without
   * waiting reports every compaction (N6).
   */
  #mayWait: boolean;
  /** The size of the answer that the watch dropped last, because the isolate had no room for it. */
  #dropped: Backlog = { bufferedAmount: 0 };

  constructor(
    context: RequestContext,
    lines: JsonStream,
    buffer: BufferLimit,
    wanted: WatchWanted,
    from: EventPosition,
  ) {
    this.#context = { ...context, isAbandoned: () => this.#over };
    this.#lines = lines;
    this.#buffer = buffer;
    this.#wanted = wanted;
    this.#from = from;
    this.#mayWait = !wanted.isPast;
  }

  get #over(): boolean {
    return this.#cancelled || this.#lines.gone.aborted;
  }

  cancel(): void {
    this.#cancelled = true;
  }

  /** @returns the revision, at most `at`, up to which all events were sent. */
  async sentUpTo(at: number): Promise<number> {
    const sentRevision = this.#from.revision - 1;
    if (sentRevision >= at) return at;
    const { events, next } = await this.#readNow();
    return Math.min(at, (events[0]?.entry.modRevision ?? next.revision) - 1);
  }

  /** @returns why the watch cannot go on, if its keys have moved (SPEC O11). */
  async moved(): Promise<string | null> {
    return this.#readNow().then(
      () => null,
      (error: unknown) =>
        error instanceof Problem && error.code === "prefix-moved" ? etcdErrorOf(error).message : null,
    );
  }

  /** Reads without waiting. Only a new watch at a past revision must learn of every compaction (N6). */
  async #readNow(): Promise<EventPage> {
    const { followed, resumes = false } = this.#wanted;
    return resumes || this.#mayWait
      ? readFurtherEvents(this.#context, followed, this.#from)
      : readEvents(this.#context, followed, this.#from, 0);
  }

  /** Runs until the watch is cancelled or the client leaves. @returns the last message if the watch ends by itself. */
  async run(): Promise<object | null> {
    while (!this.#over) {
      // The stream ends when its request nears the platform's limits. It ends only between revisions, because the
      // client resumes after the revision of the last message.
      if (this.#from.index === 0 && isSpent(this.#context)) {
        this.#lines.close();
        return null;
      }
      try {
        await this.#step();
      } catch (error) {
        const end = this.#endOf(error);
        if (end !== null) return this.#over ? null : end;
        await pause(this.#context, pauseMs);
      }
    }
    return null;
  }

  /**
   * Sends one page of events without waiting for any, or else the revision up to which there are none (SPEC I17). It
   * sends fragments until the first revision is complete.
   * @returns the last message if the watch is cancelled. @throws {Problem} if no replica could answer.
   */
  async runOnce(): Promise<object | null> {
    try {
      for (let isLast = false; !isLast && !this.#over;) isLast = await this.#sendPage();
      return null;
    } catch (error) {
      const end = this.#endOf(error);
      if (end === null) throw error;
      return end;
    }
  }

  /** @returns true after a complete revision, or if the position has not moved, as on a replica that is behind. */
  async #sendPage(): Promise<boolean> {
    const answer = await this.#readNow();
    const isLast = answer.next.revision > this.#from.revision || answer.next.index === this.#from.index;
    const sent = answer.events.length > 0 ? this.#sendEvents(answer) : this.#nothing(answer, isLast);
    return sent.then(() => isLast);
  }

  /** The message that cancels the watch after an error. @returns null if the watch should try again. */
  #endOf(error: unknown): object | null {
    const { id: watch } = this.#wanted;
    if (!(error instanceof Problem) || error.code === "internal" || error.code === "unauthorized") throw error;
    if (error.code === "revision-compacted") {
      const at = Number(error.options.extra?.["compactedRevision"] ?? 0);
      // etcd sends no revision here. The client must begin again at `compact_revision`.
      const responseHeader = header(this.#context, this.#context.regions[0] ?? "", null);
      return message({ header: responseHeader, watch_id: String(watch), canceled: true, compact_revision: String(at) });
    }
    if (!["too-many-watches", "forbidden", "namespace-deleted", "prefix-moved"].includes(error.code)) return null;
    // The call that a deletion interrupts has an unknown outcome, which `etcdErrorOf` would report as a timeout.
    const reason = error.code === "namespace-deleted" ? namespaceDeleted(this.#context) : error;
    const responseHeader = header(this.#context, this.#context.regions[0] ?? "", this.#from.revision - 1);
    return message({
      header: responseHeader,
      watch_id: String(watch),
      canceled: true,
      cancel_reason: etcdErrorOf(reason).message,
    });
  }

  async #step(): Promise<void> {
    await this.#buffer.free();
    if (!this.#context.memory.streams.hasRoomFor(this.#dropped)) {
      return pause(this.#context, limits.memory.backlogLookMs);
    }
    if (this.#over) return;
    this.#dropped = { bufferedAmount: 0 };
    const waits = this.#mayWait;
    const first = await (waits ? readEvents(this.#context, this.#wanted.followed, this.#from) : this.#readNow());
    this.#mayWait = true;
    const mayReport = waits || this.#wanted.resumes === true;
    const reports = mayReport && (this.#wanted.progress || this.#lines.tooSilent);
    if (first.events.length === 0) return this.#nothing(first, reports);
    const taken = this.#buffer.take(sizeOf(first.events));
    if (taken === null) return;
    return this.#sendWhole(first, taken).finally(() => taken.release());
  }

  /** If the page ends within a revision, the rest of that revision is read before anything is sent. */
  async #sendWhole(first: EventPage, taken: Taken): Promise<void> {
    const { streams } = this.#context.memory;
    const backlog = { bufferedAmount: 0 };
    const counter = streams.track(backlog, this.#context);
    let answer = first;
    try {
      for (;;) {
        backlog.bufferedAmount = taken.size;
        if (!streams.hasRoomFor(backlog, isLatest(answer))) {
          this.#dropped = backlog;
          return;
        }
        if (this.#wanted.fragments || answer.next.index === 0 || taken.size >= limits.compat.etcdAnswerBytes) break;
        counter.count();
        const rest = await this.#rest(answer.next);
        if (rest === null) return;
        answer = { ...rest, events: [...answer.events, ...rest.events] };
        taken.add(sizeOf(rest.events));
      }
    } finally {
      // From here on, the stream's outbox counts the answer.
      counter.end();
    }
    return this.#sendEvents(answer);
  }

  /** The remaining events of a revision. Waits until the replica has applied it. @returns null if the watch ended. */
  async #rest(from: EventPosition): Promise<EventPage | null> {
    while (!this.#over) {
      const rest = await readEvents(this.#context, this.#wanted.followed, from, 0);
      const { revision: at, index } = rest.next;
      if (rest.events.length > 0 || at !== from.revision || index !== from.index) return rest;
      await pause(this.#context, behindMs);
    }
    return null;
  }

  /** No function that has the events may await the client, because the isolate's budget counts only the encoded line. */
  async #sendEvents({ events, next, revision: at }: EventPage): Promise<void> {
    if (this.#over) return;
    const whole = next.index === 0;
    // The client may continue from the revision in the header, so it must not be above the events that were sent.
    const responseHeader = header(
      this.#context,
      this.#context.regions[0] ?? "",
      whole ? Math.min(at, next.revision - 1) : next.revision,
    );
    const response = message({
      header: responseHeader,
      watch_id: String(this.#wanted.id),
      fragment: !whole,
      events: events.map(eventToJson),
    });
    return this.#lines.write({ result: response }).then(() => void (this.#from = next));
  }

  async #nothing(answer: EventPage, reports: boolean): Promise<void> {
    this.#from = answer.next;
    if (reports && !this.#over) await this.#sendProgress(answer);
  }

  async #sendProgress({ next, revision: at }: EventPage): Promise<void> {
    const sentRevision = Math.min(at, next.revision - 1);
    const responseHeader = header(this.#context, this.#context.regions[0] ?? "", sentRevision);
    await this.#lines.write({ result: message({ header: responseHeader, watch_id: String(this.#wanted.id) }) });
  }
}

const sizeOf = (events: readonly StoreEvent[]): number =>
  events.reduce((sum, { entry, previous }) => {
    const before = previous === null ? 0 : previous.key.length + previous.value.length;
    return sum + entry.key.length + entry.value.length + before + 64;
  }, 0);

function eventToJson({ type, entry, previous }: StoreEvent): object {
  const before = previous === null ? null : keyValue(previous);
  if (type === "put") return message({ kv: keyValue(entry), prev_kv: before });
  const kv = message({ key: base64OfKey(entry.key), mod_revision: String(entry.modRevision) });
  return message({ type: "DELETE", kv, prev_kv: before });
}

export const positionOf = (at: number): EventPosition => {
  assert(at >= 0, "a place lies not below zero");
  return { revision: revision(at), index: 0 };
};
