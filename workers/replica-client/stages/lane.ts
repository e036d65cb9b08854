/** The state of `coalesce.ts`: the requests that wait for a call to one replica, and the calls in progress. */
import type { ClientReply, ClientRequest } from "../../../src/replica/messages.ts";
import { limits } from "../../../src/support/limits.ts";
import { CallPacing } from "../../../src/support/timing/call-pacing.ts";

interface LaneReply {
  /** Null if the call failed. */
  readonly reply: ClientReply | null;
  /** The number of requests in the call. */
  readonly coalesced: number;
}

/** "read" is for linearizable reads. "local" is for reads of stale data. */
export type Kind = "write" | "read" | "local";

export interface EncodedRequest {
  readonly request: ClientRequest;
  readonly body: string;
}

/** A request that waits for the next call. */
export class PendingRequest implements EncodedRequest {
  readonly request: ClientRequest;
  readonly body: string;
  readonly since: number;
  answer: LaneReply | null = null;
  /** Called when there is an answer, or when the next call may be sent. */
  wake: () => void = () => undefined;

  constructor({ request, body }: EncodedRequest, since: number) {
    this.request = request;
    this.body = body;
    this.since = since;
  }

  settle(answer: LaneReply): void {
    this.answer = answer;
    this.wake();
  }
}

/** The calls of a lane that are in progress, and when the next one may be sent. */
export class PacedCalls {
  readonly pace = new CallPacing(limits.gateway.coalescingMs);
  /** For each open call, the time at which it is given up. */
  readonly #underWay = new Set<{ readonly until: number }>();

  /** @param waiting the requests for the next call. */
  protected nextCallAt(now: number, waiting: number): number {
    // Drops expired calls. If the request that made a call was cancelled, the end of that call is never reported.
    for (const call of this.#underWay) if (call.until < now) this.#underWay.delete(call);
    return this.pace.nextAt(this.#underWay.size, waiting);
  }

  /** @param count the number of requests in the call. @returns a function to call when the call has ended. */
  protected beginCall(now: number, timeoutMs: number, count: number): (now: number, waiting: number) => void {
    const call = { until: now + timeoutMs };
    this.#underWay.add(call);
    this.pace.callSent(now, count);
    return (endedAt, waiting) => {
      this.#underWay.delete(call);
      this.pace.callAnswered(endedAt, endedAt - now, waiting);
    };
  }
}

/**
 * A lane: the queue of requests of one kind that wait to share a call to one replica. Each kind has its own lane,
 * because every reply waits for the slowest request of its call.
 */
export class Lane extends PacedCalls {
  readonly kind: Kind;
  waiting: PendingRequest[] = [];
  bytes = 0;

  constructor(kind: Kind) {
    super();
    this.kind = kind;
  }

  /** @param more requests that would join the waiting ones. @returns when the next call may be sent. */
  nextAt(now: number, more: number): number {
    return this.nextCallAt(now, this.waiting.length + more);
  }

  /** Like `beginCall`. The end of the call wakes the first waiting request. */
  begin(now: number, timeoutMs: number, count: number): (now: number) => void {
    const ended = this.beginCall(now, timeoutMs, count);
    return (endedAt) => {
      ended(endedAt, this.waiting.length);
      this.waiting[0]?.wake();
    };
  }

  add(pending: PendingRequest): void {
    this.waiting.push(pending);
    this.bytes += pending.body.length;
  }

  take(): readonly PendingRequest[] {
    const taken = this.waiting;
    this.waiting = [];
    this.bytes = 0;
    return taken;
  }

  hasRoomFor(body: string): boolean {
    const { length } = this.waiting;
    return (
      length + 1 < limits.gateway.coalescedRequests && this.bytes + body.length <= limits.gateway.coalescedGroupBytes
    );
  }
}
