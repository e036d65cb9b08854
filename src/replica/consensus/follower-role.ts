/**
 * What a replica does while it follows: it keeps track of who leads, and gets its commands to that leader.
 * `Relaying` chooses the way, and `Forwarding` sends the commands and says when an answer is late. Affects liveness only.
 *
 * Commands go directly to the leader. If its answer is late, they go to a third replica, the relay, which passes them on.
 * Otherwise two regions that reach only the third would take over from each other at every write (SPEC L33).
 *
 * | What has failed | The leader is | The next commands                       |
 * | --------------- | ------------- | --------------------------------------- |
 * | nothing         |               | go directly                             |
 * | the direct way  |               | go to the relay                         |
 * | both ways       | alive         | go directly again                       |
 * | both ways       | not alive     | have no way, so `Leadership` takes over |
 *
 * A way fails when a forward gets an error, or no answer within the usual time plus a margin. The leader is alive if it
 * has sent results or chosen values within that time. For commands that this replica itself relays, the relay's way
 * counts as failed.
 *
 * A leader is in doubt once anybody has waited too long for it. Until its next sign of life, the wait counts from its
 * last one, instead of from the forward. So a client, a follower and a relay do not each repeat the same wait.
 */
import { limits } from "../../support/limits.ts";
import type { PeerReply } from "../messages.ts";
import type { Step } from "../step.ts";
import type { ForwardResults } from "../writes/pending-commands.ts";
import type { Forwarding } from "./forwarding.ts";
import type { Invitation } from "./invitation.ts";
import type { LeaderSearch } from "./leader-search.ts";
import type { Log } from "./log.ts";
import { directHop, type NextHop, type Relaying } from "./relaying.ts";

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
    // This replica may be the one that is cut off. So its failed forwards say nothing against the leader.
    this.#relaying.forgetFailures();
    this.#search.backOff(step);
  }

  /** Some leader makes progress. Only that ends a competition between proposers: a won phase 1 does not. */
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
    for (;;) {
      const hop = this.#chooseHop(step);
      if (hop === null) return "no-way";
      this.#forwarding.send(step, hop);

      // If the leader is in doubt, the wait may be over already. The forward still leaves, in case the leader is back,
      // but the next round sends its commands to the relay too. The wait for a relay is never over at once.
      if (!this.requeueLateForward(step)) return "forwarded";
    }
  }

  #chooseHop(step: Step): NextHop | null {
    const leader = this.#leader;
    if (leader === null) return null;
    const hop = this.#relaying.nextHop(leader);
    if (hop !== null || !this.#forwarding.isAlive(step, leader)) return hop;

    // All ways have failed, but the leader is alive. So it is only overloaded, and a takeover would move its load here.
    this.#relaying.forgetFailures();
    return directHop(leader);
  }

  /** Returns the commands of a late forward to the queue, and marks its way as failed. @returns false if none is late. */
  requeueLateForward(step: Step): boolean {
    const hop = this.#forwarding.takeLate(step);
    if (hop !== null) this.#wayFailed(step, hop);
    return hop !== null;
  }

  #wayFailed({ now }: Step, { way, region, leader }: NextHop): void {
    // A forward to a former leader says nothing about the present one.
    if (leader !== this.#leader) return;

    if (way === "direct") {
      this.#relaying.directWayFailed(leader);
      this.#forwarding.doubt(now, leader);
    } else {
      // The relay may have taken over, or this replica may hear nobody. The acceptors can tell.
      this.#relaying.relayFailed(region, leader);
      this.#search.invalidate();
    }
  }

  /**
   * A peer or a gateway in the region `reporter` has waited too long for a leader.
   * @param suspect that leader. By default the known one.
   */
  doubted({ now }: Step, reporter: string, suspect = this.#leader): void {
    const isAboutFormerLeader = this.#leader !== null && suspect !== this.#leader;
    if (suspect === null || isAboutFormerLeader) return;
    this.#forwarding.doubt(now, suspect);
    // Another region cannot reach the leader either, so a relay would be of no use. Its way counts as failed.
    if (reporter !== this.#ownRegion) this.#relaying.skipRelays();
  }

  /**
   * How long another leader may leave a slot open that readers wait for. That is twice the wait for a forward, because
   * a takeover then follows without a relay's second opinion.
   */
  openSlotWaitMs(step: Step): number {
    const hasOtherLeader = this.#log.phase !== "leading" && this.#leader !== null;
    if (!hasOtherLeader) return limits.log.silenceMinMs;
    return Math.min(limits.log.silenceMaxMs, 2 * this.#forwarding.silenceMs(step));
  }

  // --- answers to forwards ---

  /**
   * Learns from the answer to a `forward` call who leads. `Forwarding` requeues or fails the commands without results.
   * @returns the call's commands. Null if the call is unknown.
   */
  answered(step: Step, batch: number, reply: PeerReply | null): ForwardResults["commands"] | null {
    const forwarded = this.#forwarding.answered(step, batch, reply);
    if (forwarded === null) return null;

    // A late forward has already marked its way as failed.
    const { hop, commands } = forwarded;
    const isInTime = !forwarded.isLate;
    switch (reply?.type) {
      case "results":
        // A late reply from another replica than the present leader may name a leader that is long replaced.
        if (isInTime || hop.region === this.#leader) this.#gotResults(step, hop, reply.leader);
        break;
      case "not-leader":
        // The assumed leader's own word counts however late it is. From a relay, this reply is only a failure.
        if (hop.way === "direct") this.#redirected(step, hop.region, reply.leader);
        else if (isInTime) this.#wayFailed(step, hop);
        break;
      case "busy":
        // The way works. The leader's queue is full.
        break;
      default:
        if (isInTime) this.#wayFailed(step, hop);
    }
    return commands;
  }

  /** @param named the region that leads or should lead, according to the reply. */
  #gotResults({ now }: Step, { way, region }: NextHop, named: string | null): void {
    const isFromLeader = way === "direct";
    this.progressed();
    this.#relaying.forgetFailures();
    if (isFromLeader) this.#forwarding.heard(now, region);
    if (this.#log.phase === "leading") return;

    // A leader names this region if it wants to hand over, because most writes come from here.
    if (this.#invitation !== null && isFromLeader && named === this.#ownRegion) {
      return this.#invitation.receive(now, { leader: region, slowMs: null });
    }

    // A relay names the leader that it has reached. That region may have left the acceptor set since.
    const leader = named ?? region;
    this.#leader = this.#log.regions.includes(leader) ? leader : null;
  }

  /** The replica in `region` has replied that it does not lead, and that `named` does. */
  #redirected(step: Step, region: string, named: string | null): void {
    if (this.#leader !== region) return;
    this.#notLeading.add(region);

    // The reply names no other replica to try, as when a leader has stepped down. Other followers may get the same reply
    // now. A short random pause keeps them from all taking over at once.
    if (named === null || named === region || named === this.#ownRegion) {
      this.#leader = null;
      return this.#search.pauseBriefly(step);
    }

    // Former leaders can name each other. Then none of them leads, and this replica takes over (L12).
    this.#leader = this.#notLeading.has(named) ? null : named;
    this.#search.endPause();
  }
}
