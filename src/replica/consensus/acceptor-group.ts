/**
 * The acceptors of a replica's namespace: looks up or initializes their set, adds the required address to each message,
 * and remembers the highest counter of each. Used by the log and the read barrier. Upholds F3-F6, and sends only to
 * members of the set (P1).
 */
import { limits } from "../../support/limits.ts";
import { startInitialization, stepInitialization } from "../../paxos/initialization.ts";
import type { Initialization, InitializationResult, InitializationStep } from "../../paxos/initialization.ts";
import { incarnationOf, majorityOf, setDigest } from "../../paxos/membership.ts";
import type { Members } from "../../paxos/membership.ts";
import type { AcceptorReply, ProtocolRequest } from "../../paxos/messages.ts";
import { LogClock } from "./log-clock.ts";
import type { Calls, Purpose, Step } from "../step.ts";

export interface ReplicaIdentity {
  readonly cluster: string;
  readonly namespace: string;
  /** This replica's region. */
  readonly region: string;
  readonly acceptorRegions: readonly string[];
  readonly replicaRegions: readonly string[];
}

export class AcceptorGroup {
  readonly #self: ReplicaIdentity;
  readonly #calls: Calls;
  readonly #seen = new Map<string, number>();
  /** The log's time from the acceptors' clocks. */
  readonly clock = new LogClock(() => majorityOf(this.#members?.length ?? 0));
  #members: Members | null;
  #initialization: Initialization | null = null;
  #round = 0;

  constructor(self: ReplicaIdentity, calls: Calls, members: Members | null) {
    this.#self = self;
    this.#calls = calls;
    this.#members = members;
  }

  get members(): Members | null {
    return this.#members;
  }

  /** The mode of the current search for the set, or null. */
  get searching(): Initialization["mode"] | null {
    return this.#initialization?.mode ?? null;
  }

  /** Begins to look up or to initialize the set. Replaces a search in a weaker mode. */
  search(step: Step, mode: Initialization["mode"]): void {
    if (this.#initialization !== null && (this.#initialization.mode === mode || mode === "lookup")) return;
    this.#follow(step, startInitialization(mode, this.#self.cluster, this.#self.acceptorRegions));
  }

  /** Handles the answer to a `initialization` call. @returns the result of the search, if this answer completed it. */
  answered(
    step: Step,
    purpose: Purpose & { readonly type: "founding" },
    reply: AcceptorReply | null,
  ): InitializationResult | null {
    if (this.#initialization === null || purpose.round !== String(this.#round)) return null;
    const identity = reply?.type === "identity" ? reply.identity : null;
    return this.#follow(step, stepInitialization(this.#initialization, purpose.region, identity));
  }

  #follow(step: Step, next: InitializationStep): InitializationResult | null {
    this.#initialization = next.result === null ? next.state : null;
    if (next.send.length > 0) this.#round += 1;
    for (const { to, body } of next.send) {
      this.#calls.send(
        step,
        { type: "founding", region: to, round: String(this.#round) },
        { kind: "acceptor", region: to },
        { type: "founding", namespace: this.#self.namespace, region: to, body },
        limits.callMs,
      );
    }
    if (next.result?.type === "initialized") {
      this.#members = next.result.members;
      step.members = next.result.members;
    }
    return next.result;
  }

  /** Sends one protocol message to one member. Other regions get nothing. */
  ask(step: Step, purpose: Purpose, region: string, body: ProtocolRequest): void {
    const incarnation = this.#members === null ? null : incarnationOf(this.#members, region);
    if (this.#members === null || incarnation === null) return;
    this.#calls.send(
      step,
      purpose,
      { kind: "acceptor", region },
      {
        type: "protocol",
        address: {
          namespace: this.#self.namespace,
          region,
          set: setDigest(this.#members),
          incarnation,
          seen: this.#seen.get(region) ?? 0,
        },
        body,
      },
      limits.callMs,
    );
  }

  /** F5: stores the highest counter seen from this acceptor. */
  note(region: string, counter: number): void {
    this.#seen.set(region, Math.max(counter, this.#seen.get(region) ?? 0));
  }
}
