/**
 * Makes the calls of one ballot. An acceptor's reply to an early value stands for its reply to the accept (SPEC P13).
 * So an early value adds no call, unless the acceptor has only promised.
 */
import type { Addressed } from "../../../src/paxos/decision.ts";
import type { ProtocolReply, ProtocolRequest, Subject } from "../../../src/paxos/messages.ts";
import { limits } from "../../../src/support/limits.ts";
import { within, type RequestContext } from "../../context.ts";
import type { Replies } from "./calls.ts";

type Ask = (region: string, requests: readonly ProtocolRequest[]) => Promise<Replies>;

/** Null stands for a request that the acceptor has refused, or has not answered in time. */
type RepliesBySubject = ReadonlyMap<Subject, ProtocolReply | null>;

export class BallotCalls {
  readonly #context: RequestContext;
  readonly #ask: Ask;
  readonly #startedAt: number;
  /** The replies to the early values, by region. */
  readonly #early = new Map<string, Promise<RepliesBySubject>>();

  constructor(context: RequestContext, ask: Ask) {
    this.#context = context;
    this.#ask = ask;
    this.#startedAt = context.now();
  }

  /** Sends prepares with early values. Their replies count only in phase 2. */
  sendEarly(prepares: readonly Addressed[]): void {
    // To the attempts, prepares that are not sent look like lost messages.
    if (this.#context.now() - this.#startedAt > limits.decisions.earlyValueMs) return;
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
    // An acceptor only promises if it has a vote already, or if it is older than 0.9.0.
    const needsAccept = ({ subject }: ProtocolRequest): boolean =>
      !earlyReplies.has(subject) || earlyReplies.get(subject)?.type === "promise";
    const needed = accepts.filter(needsAccept);
    const lateReplies = needed.length > 0 ? await this.#askBySubject(region, needed) : [];
    const replies = new Map([...earlyReplies, ...lateReplies]);
    return accepts.map(({ subject }) => replies.get(subject) ?? null);
  }

  async #askBySubject(region: string, requests: readonly ProtocolRequest[]): Promise<RepliesBySubject> {
    const replies = await this.#ask(region, requests);
    return new Map(requests.map(({ subject }, at) => [subject, replies[at] ?? null]));
  }
}
