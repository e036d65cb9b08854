/**
 * Compares the rows of the replicas while the log grows (SPEC L13). The leader announces a round: a future slot, and a
 * range of each table. Each replica hashes these ranges when it has applied exactly that slot. The round travels with
 * messages that are sent anyway, and collects the digests. Each replica judges only its own digest.
 *
 * Rows can be wrong after a rollback, a disk fault or a bug. A digest that each write updates would not notice that,
 * and one of all rows takes too long. So a replica serves wrong rows until their page is next, and a wrong majority
 * wins. Replicas of different versions are not compared.
 */
import { slot, type Slot } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import { version } from "../../support/version.ts";
import { majorityOf } from "../../paxos/membership.ts";
import type { LocalNotes } from "../../store/engine/meta/local-notes.ts";
import type { RowCursor, PageDigest } from "../../store/tables/page-digest.ts";
import type { Store } from "../../store/store.ts";
import type { AcceptorGroup } from "../consensus/acceptor-group.ts";
import type { DigestRound, Dispute } from "../messages.ts";
import type { ComparisonPace, Start } from "../start.ts";
import type { Event, Step } from "../step.ts";

const usualPace: ComparisonPace = {
  slots: limits.digests.digestSlots,
  rows: limits.digests.digestPageRows,
  gapMs: limits.digests.digestGapMs,
  waitMs: limits.digests.digestWaitMs,
};

export class Comparison {
  readonly #store: Store;
  readonly #region: string;
  readonly #group: Pick<AcceptorGroup, "regions">;
  readonly #pace: ComparisonPace;
  #round: DigestRound | null = null;
  /**
   * This replica's result of the round, and when it was computed. The round's digest for this region is not used
   * instead, because it may come from rows that were replaced since.
   */
  #own: (PageDigest & { readonly at: number }) | null = null;
  #hasNewDigests = false;

  constructor({ store, self, comparisonPace = usualPace }: Start, group: Pick<AcceptorGroup, "regions">) {
    this.#store = store;
    this.#region = self.region;
    this.#group = group;
    this.#pace = comparisonPace;
  }

  get #regions(): readonly string[] {
    return this.#group.regions;
  }

  /** Takes the round from a peer's message. Must be called before the slots in that message are applied. */
  receive(event: Event): void {
    const message = event.type === "peer" ? event.request : event.type === "replica-answer" ? event.reply : null;
    const round = message !== null && "round" in message ? message.round : undefined;
    // Rounds of another version are ignored, because that version may hash other columns.
    if (round?.version !== version) return;

    const current = this.#round;
    if (current === null || round.slot > current.slot) this.#begin(round);
    else if (round.slot === current.slot && JSON.stringify(round.ranges) === JSON.stringify(current.ranges)) {
      for (const [region, digest] of Object.entries(round.digests)) this.#add(region, digest);
    }
  }

  #begin(round: DigestRound): void {
    this.#round = round;
    this.#own = null;
  }

  #add(region: string, digest: string): void {
    const round = this.#round;
    if (round === null || region in round.digests) return;
    this.#round = { ...round, digests: { ...round.digests, [region]: digest } };
    this.#hasNewDigests = true;
  }

  /** Called after each applied batch. */
  applied({ now }: Step): void {
    if (this.#round?.slot !== this.#store.appliedSlot) return;
    this.#own = { ...this.#store.pageDigest(this.#round.ranges, this.#pace.rows), at: now };
    this.#add(this.#region, this.#own.digest);
    this.#hasNewDigests = true;
  }

  /**
   * Compares this replica's digest with newly received digests, and begins a reload if a majority agrees on a different
   * one.
   * @returns true if digests differ. The peers should then get the round at once, because no more batches may follow.
   */
  compareDigests(): boolean {
    const [round, own] = [this.#round, this.#own];
    if (this.#store.loading) this.#own = null;
    if (round === null || own === null || !this.#hasNewDigests || this.#store.loading) return false;
    this.#hasNewDigests = false;

    const regions = this.#regions.filter((region) => region in round.digests);
    const groups = Map.groupBy(regions, (region) => round.digests[region]);
    const [agreed] = [...groups].find(([, same]) => same.length >= majorityOf(this.#regions.length)) ?? [];

    const { notes } = this.#store;
    if (agreed === own.digest) {
      // Stores where the next round continues. A store that fits one page needs no cursors.
      notes.set("digest-cursors", own.next.every((cursor) => cursor === null) ? null : JSON.stringify(own.next));
      notes.set("digest-dispute", null);
    } else if (agreed !== undefined) {
      this.#own = null;
      this.#store.beginReload("differs");
    } else if (groups.size > 1) notes.set("digest-dispute", JSON.stringify({ slot: round.slot, regions }));
    return groups.size > 1;
  }

  /** Called by the leader: announces the next round when it is due. A page without a majority is compared again. */
  plan({ now }: Step): void {
    const { slots, rows } = this.#pace;
    const applied = this.#store.appliedSlot;
    // A leader that wakes for a few writes seldom reaches the slot, so the ranges are read only shortly before it.
    if (this.#regions.length === 1 || applied % slots < slots / 2 || !this.#isOver(applied, now)) return;
    const cursors = JSON.parse(this.#store.notes.get("digest-cursors") ?? "[]") as readonly RowCursor[];
    const roundSlot = slot(applied - (applied % slots) + slots);
    this.#begin({ version, slot: roundSlot, ranges: this.#store.rangesAfter(cursors, rows), digests: {} });
  }

  #isOver(applied: Slot, now: number): boolean {
    if (this.#round === null) return true;
    if (this.#own === null) return applied >= this.#round.slot;
    const { digest, at } = this.#own;
    const allAgree = this.#regions.every((region) => this.#round?.digests[region] === digest);
    return now >= at + (allAgree ? this.#pace.gapMs : this.#pace.waitMs);
  }

  /** Adds the round to the step's messages that report progress. */
  attach(step: Step): void {
    const round = this.#round;
    if (round === null) return;
    step.sends.forEach((send, at) => {
      const { message } = send;
      if (message.type === "learn" || message.type === "digest")
        step.sends[at] = { ...send, message: { ...message, round } };
    });
    step.replies.forEach(({ handle, body }, at) => {
      if (body.type === "progress") step.replies[at] = { handle, body: { ...body, round } };
    });
  }
}

/** The last round in which digests differed and none had a majority. Null once this replica is in a majority again. */
export const disputeIn = (notes: LocalNotes): Dispute | null =>
  JSON.parse(notes.get("digest-dispute") ?? "null") as Dispute | null;
