/**
 * Makes the calls of one ballot. An acceptor's vote for an early value stands for its reply to the accept (SPEC P13).
 * So an early value adds a call only if the acceptor does not vote for it.
 */
import type { Addressed } from "../../../../src/paxos/decision.ts";
import type { ProtocolReply, ProtocolRequest, Subject } from "../../../../src/paxos/messages.ts";
import { limits } from "../../../../src/support/limits.ts";
import { within, type RequestContext } from "../../../context.ts";
import type { Replies } from "./calls.ts";

type Ask = (region: string, requests: readonly ProtocolRequest[]) => Promise<Replies>;

/** Null stands for a request that the acceptor has refused, or has not answered in time. */
type RepliesBySubject = ReadonlyMap<Subject, ProtocolReply | null>;

export class BallotCalls {
  readonly #context: RequestContext;
  readonly #ask: Ask;
  /** The replies to the early values, by region. */
  readonly #early = new Map<string, Promise<RepliesBySubject>>();

  constructor(context: RequestContext, ask: Ask) {
    this.#context = context;
    this.#ask = ask;
  }

  /** Sends prepares with early values. Their replies count only in phase 2. */
  sendEarly(prepares: readonly Addressed[]): void {
    for (const [region, addressed] of Map.groupBy(prepares, ({ to }) => to)) {
      const requests = addressed.map(({ body }) => body);
      const replies = this.#askBySubject(region, requests);
      // A ballot that ends in phase 1 never reads these replies.
      replies.catch(() => undefined);
      this.#early.set(region, replies);
    }
  }

  /** Asks one acceptor. @param requests the prepares, which leave before any early value, or accepts. */
  ask(region: string, requests: readonly ProtocolRequest[]): Promise<Replies> {
    const early = this.#early.get(region);
    return early === undefined ? this.#ask(region, requests) : this.#askAfterEarly(region, requests, early);
  }

  async #askAfterEarly(
    region: string,
    accepts: readonly ProtocolRequest[],
    early: Promise<RepliesBySubject>,
  ): Promise<Replies> {
    // Waits only as long as for an accept that leaves now. So a lost early value leaves time for another ballot.
    const earlyReplies = await within(this.#context, limits.log.callMs, early);
    if (earlyReplies === null) return accepts.map(() => null);
    const needed = accepts.filter(({ subject }) => earlyReplies.get(subject)?.type !== "accepted");
    const lateReplies = needed.length > 0 ? await this.#askBySubject(region, needed) : [];
    const replies = new Map([...earlyReplies, ...lateReplies]);
    return accepts.map(({ subject }) => replies.get(subject) ?? null);
  }

  async #askBySubject(region: string, requests: readonly ProtocolRequest[]): Promise<RepliesBySubject> {
    const replies = await this.#ask(region, requests);
    return new Map(requests.map(({ subject }, at) => [subject, replies[at] ?? null]));
  }
}
