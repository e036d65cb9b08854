/**
 * Takes a replica from one set of acceptors to the next. The set also names the replicas, so this class knows whether
 * this region is a member. The handover copies the old acceptors' votes to the new set. Upholds M6, M12, M20-M23.
 */
import { slot, type Slot } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import type { Random } from "../../support/random.ts";
import { isLater, type AcceptorSet } from "../../paxos/membership.ts";
import type { AcceptorReply } from "../../paxos/messages.ts";
import type { Store } from "../../store/store.ts";
import type { AcceptorGroup, ReplicaIdentity } from "../consensus/acceptor-group.ts";
import type { PeerReply } from "../messages.ts";
import type { Start } from "../start.ts";
import type { Calls, Event, Purpose, Step } from "../step.ts";
import { Announcements } from "./announcements.ts";
import { Departure } from "./departure.ts";
import { ReplicaHandover } from "./handover.ts";

/**
 * Whether an answer counts only for the acceptor set that was current when its call was sent. Each kind of call must
 * be listed: an old acceptor's counter would retire its successor (F5).
 */
const isOfOneSet: Readonly<Record<Purpose["type"], boolean>> = {
  prepare: true,
  accept: true,
  inquire: true,
  contact: true,
  handover: true,
  announce: true,
  departure: true,
  founding: false,
  forward: false,
  learn: false,
  digest: false,
  "catch-up": false,
  snapshot: false,
  ignored: false,
};

/** Identifies the log that a restore began after the loss of a majority. Null for the namespace's original log. */
const restartOf = (set: AcceptorSet | null): string | null =>
  set === null || set.lineage === set.origin ? null : set.lineage;

/** Whether the slots of two sets have the same values. A replica without a set has rows of the first log, or none. */
export const shareLog = (a: AcceptorSet | null, b: AcceptorSet | null): boolean =>
  a === null || b === null ? restartOf(a) === restartOf(b) : a.lineage === b.lineage;

export class Succession {
  readonly #self: ReplicaIdentity;
  readonly #random: Random;
  readonly #store: Store;
  readonly #calls: Calls;
  readonly #group: AcceptorGroup;
  readonly #onMoved: (step: Step) => void;
  #handover: ReplicaHandover | null;
  #announcements: Announcements;
  #isMember: boolean;
  /** Decides when the rows may be deleted. Null for a member, and for a replica that loads rows for a planned set. */
  #departure: Departure | null;
  /** For a planned change of regions: the slot to apply before the change, and when this request expires. */
  #planned: { readonly upTo: Slot; readonly until: number } = { upTo: slot(0), until: -Infinity };
  #searchedAt = -Infinity;
  /** True if an acceptor of the set has lost its data, so that the set may have been replaced. */
  #isInDoubt = false;

  /** @param onMoved resets everything that belongs to the previous set. */
  constructor(
    { self, store, followed, random }: Start,
    calls: Calls,
    group: AcceptorGroup,
    onMoved: (step: Step) => void,
  ) {
    this.#self = self;
    this.#random = random;
    this.#store = store;
    this.#calls = calls;
    this.#group = group;
    this.#onMoved = onMoved;
    this.#handover = followed === null ? null : this.#handoverTo(followed.set, followed.isHandedOver);
    this.#announcements = new Announcements(calls, followed?.untold ?? []);
    this.#isMember = followed === null || group.regions.includes(self.region);
    this.#departure = this.#isMember ? null : new Departure(calls, group.regions);
  }

  /** False if the set does not name this replica's region. True while the set is unknown. */
  get isMember(): boolean {
    return this.#isMember;
  }

  /** True while requests wait for a new acceptor set to accept messages of the log. */
  get isOpening(): boolean {
    return this.#handover?.isOpening === true;
  }

  /** True if callers are sent to other replicas. Until the new set can serve them, callers wait here. */
  get hasLeft(): boolean {
    return !this.#isMember && !this.isOpening;
  }

  /**
   * True if the namespace may be in other regions, so that this replica's rows get no updates. If the deployment has
   * had several lists of regions, only a recent lookup of the set rules that out.
   * @param ageMs the time since the last lookup.
   */
  mayBeElsewhere(ageMs: number | null): boolean {
    const { set, isConfigured } = this.#group;
    if (set !== null || isConfigured) return !this.#isMember;
    return (ageMs ?? Infinity) > limits.regions.setSearchGapMs;
  }

  /** The set to name in messages. Null if the configuration alone tells the regions of this namespace. */
  get reported(): AcceptorSet | null {
    const { set, isConfigured } = this.#group;
    return isConfigured ? null : set;
  }

  /** M20: moves to this set if it is later than the one that the replica has. Only chosen sets are ever named (M2). */
  follow(step: Step, set: AcceptorSet | undefined): void {
    const before = this.#group.set;
    if (set === undefined || set === before || (before !== null && !isLater(set, before))) return;
    const regionsBefore = before === null ? [] : this.#group.regions;
    this.#calls.forget(({ type }) => isOfOneSet[type]);
    this.#group.follow(step, set);
    const { regions, previousRegions } = this.#group;
    const untold =
      set.epoch === 0 ? [] : [...this.#announcements.untold, ...regionsBefore, ...previousRegions, ...regions];
    const others = untold.filter((region) => region !== this.#self.region);
    this.#announcements = new Announcements(this.#calls, others);
    this.#handover = this.#handoverTo(set, false);
    this.#isMember = regions.includes(this.#self.region);
    this.#departure = this.#isMember ? null : new Departure(this.#calls, regions);
    this.#isInDoubt = false;
    step.dropsRows ||= !shareLog(set, before);
    this.#keep(step);
    this.#onMoved(step);
  }

  /** Creates the handover to a set. For a namespace's first set it is done at once, because there are no old votes. */
  #handoverTo(set: AcceptorSet, isDone: boolean): ReplicaHandover {
    const { cluster, namespace, lists } = this.#self;
    const place = { cluster, namespace, regions: [...new Set(lists.flat())] };
    return new ReplicaHandover(place, set, this.#calls, isDone || set.epoch === 0);
  }

  #keep(step: Step): void {
    const { set } = this.#group;
    if (set === null) return;
    step.followed = { set, isHandedOver: this.#handover?.isDone ?? true, untold: this.#announcements.untold };
  }

  /** Reads what an acceptor's answer says about the set. @returns true if the replica has moved to another set. */
  refused(step: Step, reply: AcceptorReply | null): boolean {
    const before = this.#group.set;
    if (reply?.type === "sealed") this.follow(step, reply.successor);
    else if (reply?.type === "inheriting") this.#handover?.want();
    else if (reply?.type === "not-member") this.#isInDoubt = true;
    else if (reply?.type === "protocol" && reply.abandoned !== undefined)
      this.#handover?.complete(step, reply.abandoned, this.#random);
    return this.#group.set !== before;
  }

  /** @returns true if this answer has completed the handover to a set of which this replica is a member. */
  handoverAnswered(
    step: Step,
    { call }: Purpose & { readonly type: "handover" },
    reply: AcceptorReply | null,
  ): boolean {
    const handover = this.#handover;
    if (handover === null) return false;
    const wasDone = handover.isDone;
    const later = handover.answered(step, call, reply);
    if (handover.isDone !== wasDone) this.#keep(step);
    this.follow(step, later ?? undefined);
    return handover.isDone !== wasDone && this.#isMember;
  }

  departureAnswered(step: Step, reply: PeerReply | null): void {
    if (this.#departure?.answered(step, reply, this.#store.appliedSlot) !== true) return;
    step.dropsRows = true;
    this.#keep(step);
  }

  announced(step: Step, region: string, hasAnswered: boolean): void {
    this.#announcements.answered(step, region, hasAnswered);
    if (hasAnswered) this.#keep(step);
  }

  /**
   * Looks for a later acceptor set. Called when the known set has no majority, or when a caller takes this replica for
   * a member. The replica may have missed a change, and the acceptors that it knows may have lost their data since.
   */
  searchLater(step: Step): void {
    const { set, isConfigured } = this.#group;
    if (
      set === null ||
      (isConfigured && !this.#isInDoubt) ||
      step.now < this.#searchedAt + limits.regions.setSearchGapMs
    )
      return;
    this.#searchedAt = step.now;
    this.#group.search(step, "lookup");
  }

  /**
   * Records that a change of regions is about to be decided.
   * @param upTo the slot that every replica of the planned set must apply first.
   */
  plan({ now }: Step, upTo: Slot): void {
    this.#planned = { upTo, until: now + limits.regions.plannedChangeMs };
    this.#departure = null;
  }

  /** The slot to fetch for a planned change, or null if none is planned. M12: acceptors keep their votes meanwhile. */
  planned({ now }: Step): Slot | null {
    return now < this.#planned.until ? this.#planned.upTo : null;
  }

  /** Called after each event. Sends the calls of the departure, the announcements and the handover that are due. */
  continueChange(step: Step): void {
    if (this.#handover === null) return;
    // M27: until the handover is done, the new set may be replaced by one that needs this replica's rows.
    if (this.hasLeft && this.#handover.isDone && this.#store.exists)
      this.#departure?.sendDue(step, this.#store.appliedSlot);
    this.#announcements.sendDue(step);
    this.#handover.sendDue(step, this.#random);
  }
}

/** The set that the sender of a message has named. */
export function setNamedBy(event: Event): AcceptorSet | undefined {
  if (event.type === "client") return event.request.type === "status" ? event.request.set : undefined;
  return event.type === "peer" || event.type === "replica-answer" ? event.set : undefined;
}
