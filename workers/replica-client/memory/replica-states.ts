/**
 * What a gateway believes of the replicas of one namespace, with one state for each replica. Callers report events,
 * such as an answer or a missed one. The class says in which order to ask the replicas, how long to wait for each, and
 * which one to name as late. It never reads a clock. A wrong belief costs only time (SPEC L25, L32, L38).
 *
 * A replica that hangs goes through these steps:
 * 1. `late`: its answer is overdue, so the gateway sends a copy of the request to the next replica.
 * 2. `avoid`: the copy is answered first. The gateway asks the replica last for a while.
 * 3. `heard`: the replica sends something again. It is no longer named as late, and gets its usual wait.
 * 4. `callAnswered`: it answers a call promptly, and is back in its usual place in the order.
 *
 * A replica is also avoided on a guess, if its region was late in another namespace. `../suspects.ts` does this:
 * 1. `suspect`: it marks the replica as a suspect, which is asked last, but not yet named as late.
 * 2. Before a write, it sends the suspect a test read, the "probe". An answer ends the suspicion (`heard`).
 * 3. `probeEnded`: a suspect that has not answered in time becomes late.
 */
import { limits } from "../../../src/support/limits.ts";
import { Lru } from "../../../src/support/memory/lru.ts";
import { AnswerTimes, hedgeDelayMs } from "../../../src/support/timing/hedge-delay.ts";
import { memoryPart, type RequestContext } from "../../context.ts";
import { regionsOf } from "../current-regions.ts";
import { ByNamespace } from "../../isolate/memory.ts";
import type { Kind } from "../stages/choose-lane.ts";
import { LargeCalls } from "./large-calls.ts";

type Liveness =
  /** Nothing speaks against the replica. */
  | "answering"
  /** The gateway has begun to avoid the replica, and has heard nothing from it since. It probably still hangs. */
  | "silent"
  /** Like "silent", but only a guess: the replica's region was late in another namespace (`../suspects.ts`). */
  | "suspect";

interface ReplicaState {
  liveness: Liveness;
  /** Until when the replica is asked last. Null if it was never avoided, or has answered promptly since. */
  avoidedUntil: number | null;
  /** When an answer became late. `never` again as soon as the replica sends something. */
  lateSince: number;
  /** When the replica last sent an answer or a sign of life. */
  heardAt: number;
  /** When the replica last completed a write of this gateway. */
  wroteAt: number;
  /** The recent answer times of small requests, by their kind. */
  readonly answerTimes: Readonly<Record<Kind, AnswerTimes>>;
  readonly largeCalls: LargeCalls;
}

/** The time of something that has not happened. It is earlier than any other time. */
const never = -Infinity;

const newState = (): ReplicaState => ({
  liveness: "answering",
  avoidedUntil: null,
  lateSince: never,
  heardAt: never,
  wroteAt: never,
  answerTimes: { write: new AnswerTimes(), read: new AnswerTimes(), local: new AnswerTimes() },
  largeCalls: new LargeCalls(),
});

/** Shared by all namespaces of a gateway. It stays at 0 while all is well, which spares each request some searches. */
export interface Trouble {
  /** How many replicas were avoided, and have not answered promptly since. */
  avoidedReplicas: number;
}

export class ReplicaStates {
  readonly #byRegion = new Map<string, ReplicaState>();
  readonly #trouble: Trouble;
  /** A replica that does not lead forwards writes to the leader. This counts such calls that were slow in a row. */
  #slowForwards = 0;
  #bypassFollowersUntil = never;

  constructor(trouble: Trouble) {
    this.#trouble = trouble;
  }

  // --- events ---

  /** The replica has sent an answer or a sign of life. */
  heard(region: string, now: number): void {
    const state = this.#stateOf(region);
    state.heardAt = now;
    state.liveness = "answering";
    state.lateSince = never;
  }

  /** The replica has answered a call. If it was avoided, it gets its usual place back, unless the call was very slow. */
  callAnswered(region: string, tookMs: number): void {
    const state = this.#stateOf(region);
    if (state.avoidedUntil === null || tookMs >= limits.gateway.hedgeAgainMs) return;
    state.avoidedUntil = null;
    this.#trouble.avoidedReplicas -= 1;
  }

  /**
   * The replica has answered a small request. Later requests of that kind get a wait that fits this time.
   * @param missedMs the wait that the answer has missed, or Infinity if it came in time.
   */
  measured(region: string, kind: Kind, now: number, tookMs: number, missedMs: number): void {
    this.#stateOf(region).answerTimes[kind].answered(now, tookMs, missedMs);
  }

  wrote(region: string, now: number): void {
    this.#stateOf(region).wroteAt = now;
  }

  /** A replica that does not lead has answered a call with writes. */
  forwarded(now: number, tookMs: number): void {
    if (tookMs < limits.log.slowMs) {
      this.#slowForwards = 0;
      return;
    }

    this.#slowForwards += 1;
    if (this.#slowForwards < limits.gateway.slowReplicaCalls) return;
    this.#bypassFollowersUntil = Math.max(this.#bypassFollowersUntil, now + limits.gateway.slowReplicaMs);
  }

  /** @returns a function to call when the large call has ended. */
  beginLargeCall(region: string, now: number, bytes: number, timeoutMs: number): () => void {
    return this.#stateOf(region).largeCalls.begin(now, bytes, timeoutMs);
  }

  /** An answer of the replica is overdue. It may still come. */
  late(region: string, now: number): void {
    this.#stateOf(region).lateSince = now;
  }

  /** A call to the replica has failed, or a later copy was answered first. */
  avoid(region: string, now: number): void {
    const state = this.#stateOf(region);
    if (state.avoidedUntil === null) this.#trouble.avoidedReplicas += 1;
    state.avoidedUntil = now + limits.gateway.unreachableMs;
    if (state.liveness === "answering") state.liveness = "silent";
  }

  /** The replica was just avoided only because its region was late in another namespace. */
  suspect(region: string): void {
    this.#stateOf(region).liveness = "suspect";
  }

  /** The wait for the probe is over. A replica that is still a suspect has not answered, so it is now late. */
  probeEnded(region: string, now: number): void {
    const state = this.#stateOf(region);
    if (state.liveness !== "suspect") return;
    state.liveness = "silent";
    state.lateSince = now;
  }

  // --- in which order to ask ---

  /**
   * The leader comes first, and avoided replicas come last.
   * @param regions nearest first. @param leader null if the request gains nothing from going to the leader.
   */
  inOrder(regions: readonly string[], leader: string | null, now: number): string[] {
    if (leader === null && this.#isAllWell) return [...regions];

    const rankOf = (region: string): number => {
      if (region === leader) return 0;
      return this.isAvoided(region, now) ? 2 : 1;
    };
    return regions.toSorted((a, b) => rankOf(a) - rankOf(b));
  }

  isAvoided(region: string, now: number): boolean {
    const avoidedUntil = this.#byRegion.get(region)?.avoidedUntil ?? never;
    return now < avoidedUntil;
  }

  /** True if forwarding has been slow, so that single writes should go to the leader directly. */
  bypassesFollowers(now: number): boolean {
    return now < this.#bypassFollowersUntil;
  }

  // --- how long to wait (`../stages/answer-wait.ts` combines these) ---

  /** The wait for the answer to a small request, in ms. Null if no recent answer was measured. */
  measuredWaitMs(region: string, kind: Kind, sentAt: number): number | null {
    const { liveness, answerTimes } = this.#stateOf(region);
    // A replica that probably still hangs gets the shortest wait.
    if (liveness !== "answering") return hedgeDelayMs(0);

    const longestMs = answerTimes[kind].longestMs(sentAt);
    return longestMs === null ? null : hedgeDelayMs(longestMs);
  }

  unansweredBytes(region: string, now: number): number {
    return this.#stateOf(region).largeCalls.unansweredBytes(now);
  }

  heardAt(region: string): number {
    return this.#byRegion.get(region)?.heardAt ?? never;
  }

  wroteAt(region: string): number {
    return this.#byRegion.get(region)?.wroteAt ?? never;
  }

  // --- whom to name as late ---

  /**
   * The replica that a write to `receiver` names as late, because it has just been late for another request. A lock's
   * renewal, for example, is a read and then a write. If the write did not name the late leader, the receiver would
   * wait for that leader again. Nobody is named while the gateway avoids no replica in any namespace.
   */
  justLate(regions: readonly string[], receiver: string, now: number): string | undefined {
    if (this.#isAllWell) return undefined;
    const recently = now - limits.log.slowMs;
    return regions.find((region) => region !== receiver && this.lateSince(region) > recently);
  }

  /** The suspect to probe before the next write: the first in `regions` that is still avoided. */
  nearestSuspect(regions: readonly string[], now: number): string | undefined {
    if (this.#isAllWell) return undefined;
    return regions.find((region) => this.isAvoided(region, now) && this.#stateOf(region).liveness === "suspect");
  }

  lateSince(region: string): number {
    return this.#byRegion.get(region)?.lateSince ?? never;
  }

  get #isAllWell(): boolean {
    return this.#trouble.avoidedReplicas === 0;
  }

  #stateOf(region: string): ReplicaState {
    return this.#byRegion.getOrInsertComputed(region, newState);
  }
}

// The cache's weight counts replicas: each namespace weighs as much as it has replicas.
const maxNamespaces = limits.gateway.rememberedObjects;
const maxReplicas = limits.gateway.rememberedObjects;
const namespacesOf = memoryPart(() => new ByNamespace<ReplicaStates>(new Lru(maxNamespaces, maxReplicas)));
/** `ByNamespace` can hold several named entries for a namespace. Here there is only one, so it needs no name. */
const unnamed = "";
const troubleOf = memoryPart((): Trouble => ({ avoidedReplicas: 0 }));

/** The states of the replicas in the request's namespace. They last from one request to the next. */
export function replicaStatesOf(context: RequestContext): ReplicaStates {
  const namespaces = namespacesOf(context);
  const known = namespaces.get(context, unnamed);
  if (known !== null) return known;

  const states = new ReplicaStates(troubleOf(context));
  namespaces.set(context, unnamed, states, regionsOf(context).length);
  return states;
}
