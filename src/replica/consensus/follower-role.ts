/**
 * What a replica does while it follows: it keeps track of who leads, and gets its commands to that leader.
 * `Relaying` chooses the way, and `Forwarding` sends the commands and says when an answer is late. Affects liveness only.
 *
 * The commands try these ways in turn (SPEC L33):
 * 1. They go to the leader.
 * 2. If its answer is late, they go to a third replica, the relay, which passes them on. Otherwise two regions that
 *    reach only the third would take over from each other at every write. A relay uses no further relay.
 * 3. If the relay fails too, no way is left, and `Leadership` takes over.
 *
 * Later commands skip the ways that have failed, until a forward gets results or the leader changes.
 */
import { limits } from "../../support/limits.ts";
import type { PeerReply } from "../messages.ts";
import type { Step } from "../step.ts";
import type { ForwardResults } from "../writes/pending-commands.ts";
import type { Forwarding } from "./forwarding.ts";
import type { Invitation } from "./invitation.ts";
import type { LeaderSearch } from "./leader-search.ts";
import type { Log } from "./log.ts";
import type { NextHop, Relaying } from "./relaying.ts";

interface FollowerParts {
  readonly log: Log;
  readonly forwarding: Forwarding;
  readonly relaying: Relaying;
  readonly search: LeaderSearch;
  /** Null if the leadership never moves to the region with most writes. */
  readonly invitation: Invitation | null;
}

export class FollowerRole {
  readonly #ownRegion: string;
  readonly #log: Log;
  readonly #forwarding: Forwarding;
  readonly #relaying: Relaying;
  readonly #search: LeaderSearch;
  readonly #invitation: Invitation | null;
  #leader: string | null = null;
  /** The replicas that reported that they do not lead, since the last sign of a leader. */
  readonly #notLeading = new Set<string>();

  constructor(ownRegion: string, { log, forwarding, relaying, search, invitation }: FollowerParts) {
    this.#ownRegion = ownRegion;
    this.#log = log;
    this.#forwarding = forwarding;
    this.#relaying = relaying;
    this.#search = search;
    this.#invitation = invitation;
  }

  // --- who leads ---

  /** The region that is assumed to lead, or null. */
  get leader(): string | null {
    return this.#leader;
  }

  /** Follows `region`, if it is a new leader. The acceptors' promises or a message from that leader have named it. */
  noteLeader(region: string | null): void {
    if (this.#log.phase === "leading" || !this.isPeer(region) || region === this.#leader) return;
    this.follow(region);
  }

  /** Follows `region`, or nobody. The next commands try the direct way again. */
  follow(region: string | null): void {
    this.#leader = region;
    this.#relaying.forgetFailures();
  }

  /** True if `region` is another member of the acceptor set. */
  isPeer(region: string | null): boolean {
    return region !== null && region !== this.#ownRegion && this.#log.regions.includes(region);
  }

  /** A leader has sent chosen values. */
  heardFrom({ now }: Step, region: string | null): void {
    this.noteLeader(region);
    if (region !== null && region === this.#leader) this.#forwarding.heard(now, region);
  }

  /** A majority of acceptors has answered the search for the leader. `region` has proposed the highest ballot. */
  located(region: string | null): void {
    this.#search.answered();
    this.noteLeader(region);
  }

  /** The search for the leader has reached no majority. It is repeated after a back-off. */
  notLocated(step: Step): void {
    this.#search.invalidate();
    this.#relaying.forgetFailures();
    this.#search.backOff(step);
  }

  /** Some leader makes progress, so earlier refusals mean nothing any more. */
  progressed(): void {
    this.#notLeading.clear();
    this.#search.resetBackOff();
  }

  /** This replica begins phase 1. */
  takeoverBegan(): void {
    this.#leader = null;
    this.#notLeading.clear();
  }

  /** This replica has won phase 1. That counts as a leader's sign of life, which ends any doubt about the former one. */
  takeoverSucceeded({ now }: Step): void {
    this.#forwarding.heard(now, this.#ownRegion);
    this.follow(null);
  }

  acceptorSetChanged(): void {
    if (this.#leader !== null && !this.#log.regions.includes(this.#leader)) this.#leader = null;
    this.#search.endPause();
  }

  // --- sending commands ---

  /** Forwards the waiting commands to the leader or to a relay. */
  forward(step: Step): "forwarded" | "no-way" {
    // A leader that was late before gets no new wait, so its forward can be late at once. The loop then tries the next way.
    do {
      const hop = this.#chooseHop(step);
      if (hop === null) return "no-way";
      this.#forwarding.send(step, hop);
    } while (this.requeueLateForward(step));
    return "forwarded";
  }

  #chooseHop(step: Step): NextHop | null {
    const leader = this.#leader;
    if (leader === null) return null;
    const hop = this.#relaying.nextHop(leader);
    if (hop !== null || !this.#forwarding.isAlive(step, leader)) return hop;

    // A leader that is late and still completes batches is only busy. A takeover would only move its load.
    this.#relaying.forgetFailures();
    return { region: leader };
  }

  /** Returns the commands of a late forward to the queue, and marks its way as failed. @returns false if none is late. */
  requeueLateForward(step: Step): boolean {
    const hop = this.#forwarding.takeLate(step);
    if (hop !== null) this.#wayFailed(step, hop);
    return hop !== null;
  }

  /** `lateLeader` is set if the forward went to a relay. */
  #wayFailed({ now }: Step, { region, lateLeader }: NextHop): void {
    const wasForFormerLeader = (lateLeader ?? region) !== this.#leader;
    if (wasForFormerLeader) return;

    if (lateLeader === undefined) {
      this.#relaying.leaderSilent(region);
      this.#forwarding.doubt(now, region);
    } else {
      // The relay may have taken over, or this replica may hear nobody. The acceptors can tell.
      this.#relaying.relayFailed(region, lateLeader);
      this.#search.invalidate();
    }
  }

  /**
   * A peer or a gateway in `from` has waited too long for the replica in `region`. This replica then doubts that leader:
   * it does not repeat the wait. An older peer names no region.
   */
  doubted({ now }: Step, from: string, region = this.#leader): void {
    const isAboutFormerLeader = this.#leader !== null && region !== this.#leader;
    if (region === null || isAboutFormerLeader) return;
    this.#forwarding.doubt(now, region);
    // A report from another region is already the second opinion that a relay would give.
    if (from !== this.#ownRegion) this.#relaying.skipRelays();
  }

  /**
   * How long the leader may leave a slot open that readers wait for. That is twice the wait for a forward, because a
   * takeover then follows without a relay's second opinion.
   */
  silenceMs(step: Step): number {
    if (this.#log.phase === "leading" || this.#leader === null) return limits.log.silenceMinMs;
    return Math.min(limits.log.silenceMaxMs, 2 * this.#forwarding.silenceMs(step));
  }

  // --- answers to forwards ---

  /** Learns who leads from the answer to a `forward` call. @returns the call's commands, or null if it is unknown. */
  answered(step: Step, batch: number, reply: PeerReply | null): ForwardResults["commands"] | null {
    const forwarded = this.#forwarding.answered(step, batch, reply);
    if (forwarded === null) return null;
    const { hop, commands } = forwarded;
    const wasLate = forwarded.missedMs !== null;

    if (reply?.type === "results") {
      // A late reply from another replica may name a leader that is long replaced.
      if (!wasLate || hop.region === this.#leader) this.#gotResults(step, hop, reply.leader);
    } else if (reply?.type === "not-leader" && hop.lateLeader === undefined) {
      this.#redirected(step, hop.region, reply.leader);
    } else if (reply?.type !== "busy" && !wasLate) {
      // The way of a late forward was marked as failed when it became late.
      this.#wayFailed(step, hop);
    }
    return commands;
  }

  /** @param named the region to which the reply tells this replica to turn next. */
  #gotResults({ now }: Step, { region, lateLeader }: NextHop, named: string | null): void {
    const isFromLeader = lateLeader === undefined;
    this.progressed();
    this.#relaying.forgetFailures();
    if (isFromLeader) this.#forwarding.heard(now, region);
    if (this.#log.phase === "leading") return;

    // A leader names this region if it wants to hand over, because most writes come from here.
    if (this.#invitation !== null && isFromLeader && named === this.#ownRegion) {
      return this.#invitation.receive(now, { leader: region, slowMs: null });
    }

    const leader = named ?? region;
    this.#leader = this.#log.regions.includes(leader) ? leader : null;
  }

  /** The replica in `region` has replied that it does not lead, and that `named` does. */
  #redirected(step: Step, region: string, named: string | null): void {
    if (this.#leader !== region) return;
    this.#notLeading.add(region);

    if (named === null || named === region || named === this.#ownRegion) {
      this.#leader = null;
      return this.#search.pauseBriefly(step);
    }

    // Former leaders can name each other. Then none of them leads, and this replica takes over (L12).
    this.#leader = this.#notLeading.has(named) ? null : named;
    this.#search.endPause();
  }
}
