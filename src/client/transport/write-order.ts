/**
 * Keeps a write that waits in a burst from undoing a later one (SPEC G67). Called by `transport.ts` for each request that
 * writes keys, and by `single-operations.ts` for each call, so that a refusal fails no other call of a shared request.
 *
 * Take a timer that puts the same keys every 30 s. If Synod is slower than that, the puts of one wave are still waiting
 * when the next wave begins. That wave overtakes them (`send-window.ts`), and the keys would end with their old values.
 * So a write is refused while an overdue one of its key is open. Overdue means that it began at least a timeout earlier.
 *
 * The later write does not wait instead, because in a Worker it may belong to another request (G14). Nor does it end the
 * earlier one, because the last keys of each wave would then never be written.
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
/** All ranges are listed under this name, which is no key. */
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

    for (const { requests } of list().flatMap((write) => this.#rivalsOf(write))) {
      for (const request of requests) {
        const { writes, endsAt, abandon } = request;
        if (began - writes.began < this.#timeoutMs) continue;
        if (endsAt() - performance.now() > sharingLimits.spreadMs) throw refusal();
        // The request has no extra time, and is just ending. Its timer is late, or a Worker has cancelled it.
        abandon();
        // A cancelled request never ends. Each further write of its key would otherwise use up the same key again.
        this.#remove(request);
      }
    }
  }

  /** @returns the function to call when the request has ended. */
  add(request: OpenRequest): () => void {
    this.#open.set(request, null);
    this.#listIfOverdue(request);
    return () => this.#remove(request);
  }

  #rivalsOf(write: KeyWrite): readonly Group[] {
    const names = write.end === null ? [write.key, ranges] : [...this.#overdue.keys()];
    const groups = names.flatMap((name) => [...(this.#overdue.get(name)?.values() ?? [])]);
    return groups.filter((group) => group.effect !== write.effect && (covers(group, write) || covers(write, group)));
  }

  #search(now: number): void {
    this.#nextSearchAt = now + searchMs;
    for (const [request, listed] of this.#open) {
      // A Worker's request can be cancelled without ending its calls.
      if (isInWorker() && now > request.endsAt() + this.#timeoutMs) this.#remove(request);
      else if (listed === null) this.#listIfOverdue(request);
    }
  }

  #listIfOverdue(request: OpenRequest): void {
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
