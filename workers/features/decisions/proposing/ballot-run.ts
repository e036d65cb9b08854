/**
 * Runs one ballot for a group of decisions. The rules of Paxos are the pure functions of `src/paxos/decision-group.ts`,
 * which keep one attempt for each decision. This file is their shell: it sends the requests of each step, and makes the
 * next step from each acceptor's replies, until every attempt has ended.
 */
import { isAwaited, stepGroup, type Group, type GroupStep } from "../../../../src/paxos/decision-group.ts";
import type { ProtocolRequest, Subject } from "../../../../src/paxos/messages.ts";
import type { RequestContext } from "../../../context.ts";
import type { KnownSet } from "../../../isolate/memory.ts";
import { afterMajority, askAll } from "./ask-all.ts";
import type { BallotCalls } from "./ballot-calls.ts";
import type { Finding } from "./known-votes.ts";

/** The decisions of a ballot, each with the value that this gateway proposes. With null it has none of its own. */
export type OwnValues = readonly { readonly subject: Subject; readonly own: string | null }[];

/** What has happened in a ballot. */
export interface BallotResult {
  /** For how many decisions the ballot has found the chosen value, or that there is none. */
  readonly answered: number;
  /** True if another proposer's higher ballot has ended an attempt. */
  readonly hasRival: boolean;
  /** True if a new acceptor has refused a request during the ballot, because it lacks the previous acceptors' votes. */
  readonly needsHandover: boolean;
}

interface BallotSetup {
  readonly context: RequestContext;
  readonly set: KnownSet;
  readonly calls: BallotCalls;
  /** Is told of each call, because a call can outlast the ballot. */
  onCall(call: Promise<unknown>): void;
  /** Is told of each decision's result as soon as it is known. */
  onFound(subject: Subject, finding: Finding): void;
}

export class BallotRun {
  readonly #setup: BallotSetup;
  readonly #end = Promise.withResolvers<BallotResult>();
  readonly #refusalsAtStart: number;
  #group: Group;
  #answered = 0;
  #hasRival = false;

  /** Starts the ballot. @param first the step that sends the prepares. */
  constructor(setup: BallotSetup, first: GroupStep) {
    this.#setup = setup;
    this.#refusalsAtStart = setup.set.handoverRefusals;
    this.#group = first.state;
    this.#carryOut(first);
  }

  /** Resolves when every attempt has ended. */
  get result(): Promise<BallotResult> {
    return this.#end.promise;
  }

  #carryOut(step: GroupStep): void {
    const { calls } = this.#setup;
    this.#group = step.state;

    for (const [subject, result] of step.results) {
      if (result.type !== "refused") {
        this.#answered += 1;
        this.#setup.onFound(subject, result);
      } else if (result.above !== null) {
        // `above` is the rival's ballot. An attempt without one has only lacked answers.
        this.#hasRival = true;
      }
    }

    // `send` goes to all acceptors. `early` has values for those that have not promised yet (see `ballot-calls.ts`).
    calls.sendEarly(step.early);
    if (step.send.length > 0) this.#sendToAll(step.send).catch(this.#end.reject);

    if (this.#group.unfinished.size === 0) {
      this.#end.resolve({ answered: this.#answered, hasRival: this.#hasRival, needsHandover: this.#needsHandover });
    }
  }

  /**
   * After a change of regions, a new acceptor refuses requests until the previous acceptors' votes have been copied to
   * it (the "handover"). A refusal of any request shows that, so this uses the count of the whole gateway.
   */
  get #needsHandover(): boolean {
    return this.#setup.set.handoverRefusals > this.#refusalsAtStart;
  }

  /** Sends the requests of one phase, prepares or accepts, to every acceptor. */
  async #sendToAll(requests: readonly ProtocolRequest[]): Promise<void> {
    const { context, set, calls } = this.#setup;
    await askAll(context, set, {
      lastWait: afterMajority,
      ask: (region) => {
        const call = calls.ask(region, requests);
        this.#setup.onCall(call);
        return call;
      },
      onReplies: (region, replies) => {
        this.#carryOut(stepGroup(this.#group, region, requests, replies));
        return this.#awaitsReplies(requests) ? "needs-more" : "done";
      },
    });

    // The wait is over. An empty list of replies tells the attempts that still wait that none will come, so they fail.
    for (const { region } of set.members) {
      if (this.#awaitsReplies(requests)) this.#carryOut(stepGroup(this.#group, region, requests, []));
    }
  }

  #awaitsReplies(requests: readonly ProtocolRequest[]): boolean {
    return requests.some((request) => isAwaited(this.#group, request));
  }
}
