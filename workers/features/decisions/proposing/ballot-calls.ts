/**
 * Makes the calls of one ballot, and spares an acceptor the call of phase 2 if it has already voted.
 *
 * In classic Paxos, a value leaves only in phase 2, in an accept. But when a gateway lacks just one promise for a
 * majority, it may send its value "early", in a second prepare to the acceptors that have not promised yet. Such an
 * acceptor can promise and vote in one step (SPEC P13). Its vote then stands for its reply to the accept, and it gets
 * an accept only for the decisions on which it has not voted.
 */
import type { Addressed } from "../../../../src/paxos/decision.ts";
import type { ProtocolReply, ProtocolRequest, Subject } from "../../../../src/paxos/messages.ts";
import { limits } from "../../../../src/support/limits.ts";
import type { Replies } from "./calls.ts";
import type { OpenCalls } from "./open-calls.ts";

/** Makes one call to the acceptor of a region. */
type Ask = (region: string, requests: readonly ProtocolRequest[]) => Promise<Replies>;

/** Null stands for a request that the acceptor has refused, or has not answered in time. */
type RepliesBySubject = ReadonlyMap<Subject, ProtocolReply | null>;

export class BallotCalls {
  readonly #openCalls: OpenCalls;
  readonly #ask: Ask;
  /** The replies to the early values, by region. */
  readonly #early = new Map<string, Promise<RepliesBySubject>>();

  constructor(openCalls: OpenCalls, ask: Ask) {
    this.#openCalls = openCalls;
    this.#ask = ask;
  }

  /** Sends prepares with early values, in one call for each region. Their replies are kept for phase 2. */
  sendEarly(prepares: readonly Addressed[]): void {
    const preparesByRegion = Map.groupBy(prepares, ({ to }) => to);
    for (const [region, addressed] of preparesByRegion) {
      const requests = addressed.map(({ body }) => body);
      const replies = this.#askBySubject(region, requests);
      // A ballot that ends in phase 1 never reads these replies, so their failure would be an unhandled rejection.
      replies.catch(() => undefined);
      this.#early.set(region, replies);
    }
  }

  /**
   * Gets one acceptor's replies to the prepares or to the accepts. The prepares leave before any early value, so the
   * requests for an acceptor that has had early values are always accepts.
   */
  ask(region: string, requests: readonly ProtocolRequest[]): Promise<Replies> {
    const early = this.#early.get(region);
    if (early === undefined) return this.#ask(region, requests);
    return this.#askAfterEarly(region, requests, early);
  }

  async #askAfterEarly(
    region: string,
    accepts: readonly ProtocolRequest[],
    early: Promise<RepliesBySubject>,
  ): Promise<Replies> {
    // Waits only as long as for an accept that leaves now. So a lost early value leaves time for another ballot.
    const earlyReplies = await this.#openCalls.watch(early, limits.log.callMs);
    const hasTimedOut = earlyReplies === null;
    if (hasTimedOut) return accepts.map(() => null);

    const hasVoted = (subject: Subject): boolean => earlyReplies.get(subject)?.type === "accepted";
    const neededAccepts = accepts.filter(({ subject }) => !hasVoted(subject));
    const acceptReplies = neededAccepts.length > 0 ? await this.#askBySubject(region, neededAccepts) : [];

    // Where a decision has both, the reply to the accept replaces the reply to the early value.
    const replies = new Map([...earlyReplies, ...acceptReplies]);
    return accepts.map(({ subject }) => replies.get(subject) ?? null);
  }

  async #askBySubject(region: string, requests: readonly ProtocolRequest[]): Promise<RepliesBySubject> {
    const replies = await this.#ask(region, requests);
    return new Map(requests.map(({ subject }, at) => [subject, replies[at] ?? null]));
  }
}
