/**
 * Keeps a write that waits in a burst from undoing a later one (SPEC G67).
 *
 * The problem: a timer puts the same keys every 30 s. If Synod is slower than that, the puts of one wave are still
 * waiting when the next wave begins. That wave overtakes them (`send-window.ts`), and the keys would end with their old
 * values.
 *
 * The method: a write is "overdue" if it began at least a timeout ago and has not ended. A new write of the same key is
 * refused meanwhile. It cannot wait instead, because in a Worker it may serve another visitor (G14). Nor can it cancel
 * the overdue write, because the last keys of each wave would then never be written.
 *
 * An index of all writes by key would slow every call. So about once a second, `#search` indexes only those that are
 * overdue, or soon will be.
 *
 * `transport.ts` checks each request that writes keys. `single-operations.ts` also checks each call before it joins a
 * shared request, so that a refusal fails no other call.
 */
import { sharingLimits } from "../../support/limits/sharing.ts";
import { SynodError } from "../error.ts";
import { withAdvice } from "../errors/own-advice.ts";
import { isInWorker } from "./runtime.ts";

/** What one operation writes. Keys have one character for each byte. */
export interface KeyWrite {
  /** The key, or the first key of a range. */
  readonly key: string;
  /** The end of a range, which is not included. Null for a single key. */
  readonly end: string | null;
  /** Equal for operations whose order does not matter, such as two additions. */
  readonly effect: string;
}

/** The writes of a call, or of a request. */
export interface KeyWrites {
  /** When the first call began, by `performance.now()`. */
  readonly began: number;
  /** Called only while some request is overdue, so usual calls pay nothing for it. */
  readonly list: () => readonly KeyWrite[];
}

interface OpenRequest {
  readonly writes: KeyWrites;
  /** When the request times out, unless it gets more time. */
  readonly endsAt: () => number;
  /** Makes the client use up the request's idempotency key before its next write (G6). */
  readonly abandon: () => void;
}

/** Equal writes, with the requests that contain them. */
type Group = KeyWrite & { readonly requests: Set<OpenRequest> };

/** How often the open requests are searched for those that will be overdue before the next search, in ms. */
const searchMs = 1_000;
/** The index has single keys under their own name, and all ranges under this one, which is no key. */
const ranges = "";

export class WriteOrder {
  readonly #timeoutMs: number;
  /** Each open request, with its writes once those are in `#overdue`. */
  readonly #open = new Map<OpenRequest, readonly KeyWrite[] | null>();
  /** The writes that are overdue, or will be by `#nextSearchAt`. They are grouped by key, and then by effect. */
  readonly #overdue = new Map<string, Map<string, Group>>();
  #nextSearchAt = 0;

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  /** @throws {SynodError} `overloaded` if an overdue request could undo one of these writes. */
  admit({ began, list }: KeyWrites): void {
    if (began >= this.#nextSearchAt) this.#search(began);
    if (this.#overdue.size === 0) return;

    for (const { requests } of list().flatMap((write) => this.#conflictsWith(write))) {
      for (const request of requests) {
        const { writes, endsAt, abandon } = request;
        const isOverdue = began - writes.began >= this.#timeoutMs;
        if (!isOverdue) continue;
        const hasExtraTime = endsAt() - performance.now() > sharingLimits.spreadMs;
        if (hasExtraTime) throw refusal();

        // The request is timing out just now, or a Worker has cancelled its timer. The new write may go ahead, once no
        // copy of that request can take effect.
        abandon();
        // A cancelled request never removes itself, and each further write of its key would abandon it again.
        this.#remove(request);
      }
    }
  }

  /** @returns the function to call when the request has ended. */
  add(request: OpenRequest): () => void {
    this.#open.set(request, null);
    this.#indexIfOverdue(request);
    return () => this.#remove(request);
  }

  /** The indexed writes that touch a key of `write`, and have another effect on it. */
  #conflictsWith(write: KeyWrite): readonly Group[] {
    const names = write.end === null ? [write.key, ranges] : [...this.#overdue.keys()];
    const groups = names.flatMap((name) => [...(this.#overdue.get(name)?.values() ?? [])]);
    return groups.filter((group) => group.effect !== write.effect && (covers(group, write) || covers(write, group)));
  }

  #search(now: number): void {
    this.#nextSearchAt = now + searchMs;
    for (const [request, indexed] of this.#open) {
      // When a Worker's visitor leaves, its calls may never end. So they are dropped a timeout after their deadline.
      if (isInWorker() && now > request.endsAt() + this.#timeoutMs) this.#remove(request);
      else if (indexed === null) this.#indexIfOverdue(request);
    }
  }

  #indexIfOverdue(request: OpenRequest): void {
    if (request.writes.began + this.#timeoutMs > this.#nextSearchAt) return;
    const writes = request.writes.list();
    this.#open.set(request, writes);
    for (const write of writes) {
      const groups = this.#overdue.get(nameOf(write)) ?? new Map<string, Group>();
      const group = groups.get(write.effect) ?? { ...write, requests: new Set() };
      this.#overdue.set(nameOf(write), groups.set(write.effect, group));
      group.requests.add(request);
    }
  }

  #remove(request: OpenRequest): void {
    for (const write of this.#open.get(request) ?? []) {
      const groups = this.#overdue.get(nameOf(write));
      const requests = groups?.get(write.effect)?.requests;
      requests?.delete(request);
      if (requests?.size === 0) groups?.delete(write.effect);
      if (groups?.size === 0) this.#overdue.delete(nameOf(write));
    }
    this.#open.delete(request);
  }
}

const nameOf = ({ key, end }: KeyWrite): string => (end === null ? key : ranges);

/** Whether `write` includes the single key of `other`. Two ranges are both deletions, so their order does not matter. */
const covers = ({ key, end }: KeyWrite, other: KeyWrite): boolean =>
  other.end === null && (end === null ? key === other.key : key <= other.key && other.key < end);

function refusal(): SynodError {
  const message = "an earlier write of this key still waits in a burst, and would undo this one";
  const error = new SynodError("overloaded", message, { retryable: true, outcome: "not-applied" });
  return withAdvice(error, "Await the earlier calls first, or start fewer at once");
}
