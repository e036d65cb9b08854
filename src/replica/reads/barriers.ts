/**
 * Read barriers: they ensure, without a leader, that a replica has applied everything that was acknowledged before a
 * read began. A barrier asks the nearest majority of acceptors for their votes above the applied slot, and the others
 * if one of these is late. The highest slot that the majority reports is the target. If the votes do not show that the
 * target is chosen, further nearby acceptors are asked. They have either voted for the target, or form a majority with
 * a lower target. Upholds R1, R2, R4, R7.
 */
import { assert } from "../../support/assert.ts";
import { slot, type Instant, type Slot } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import { isMajority, majorityOf } from "../../paxos/membership.ts";
import { LOG, type ProtocolReply } from "../../paxos/messages.ts";
import type { AcceptorGroup } from "../consensus/acceptor-group.ts";
import type { Log } from "../consensus/log.ts";
import type { AcceptorLatency } from "../consensus/acceptor-latency.ts";
import type { Step } from "../step.ts";

interface Barrier<Reader> {
  readonly id: number;
  readonly startedAt: Instant;
  readonly readers: Reader[];
  /** By region: the highest slot for which the acceptor has a vote, or has deleted its vote. */
  readonly answers: Map<string, Slot>;
  readonly failed: Set<string>;
  readonly contacted: Set<string>;
  /** When the contacted acceptors count as late, so that the others are asked. Null once all are contacted. */
  hedgeAt: number | null;
  /** The slot that must be applied. Null until a majority has answered. */
  target: Slot | null;
}

/** A barrier that has ended. Its readers are served or refused. */
export interface Completed<Reader> {
  readonly readers: readonly Reader[];
  readonly startedAt: Instant;
}

/** The id of a barrier that takes no further answers. No call has this id. */
const ended = -1;

/** The id in a call that only fetches votes. No barrier has this id. */
export const noBarrier = 0;

export class Barriers<Reader> {
  readonly #group: AcceptorGroup;
  readonly #log: Log;
  readonly #acceptorLatency: AcceptorLatency;
  #waiting: Reader[] = [];
  #active: Barrier<Reader>[] = [];
  #nextAsksAll = false;
  #nextId = 1;
  #highestReported = 0;
  /** The applied slot when the open targets were last checked, and the time since which it has not changed. */
  #stuck: { readonly applied: Slot; readonly since: Instant } | null = null;

  constructor(group: AcceptorGroup, log: Log, acceptorLatency: AcceptorLatency) {
    this.#group = group;
    this.#log = log;
    this.#acceptorLatency = acceptorLatency;
  }

  /** The highest slot for which any acceptor has reported a vote. */
  get highestReported(): number {
    return this.#highestReported;
  }
  /** The number of readers that wait for a barrier to start or to end. */
  get readers(): number {
    return this.#active.reduce((sum, b) => sum + b.readers.length, this.#waiting.length);
  }
  /** The number of barriers without answers from a majority. */
  get unanswered(): number {
    return this.#active.filter((b) => b.target === null).length;
  }
  /** The number of readers that wait for a barrier to start. */
  get waiting(): number {
    return this.#waiting.length;
  }

  /**
   * Adds a reader to the next barrier, never to one that has already asked the acceptors (R2). Suppose that they report
   * slot 7, a write is then chosen for slot 8, and this read arrives after that. The target 7 would hide the write.
   * @param asksAll true to ask all acceptors at once, which shows those that do not answer.
   */
  join(reader: Reader, asksAll = false): void {
    this.#nextAsksAll ||= asksAll;
    this.#waiting.push(reader);
  }

  /**
   * Lets a reader wait for the end of the newest barrier. That barrier may miss a write that was acknowledged before
   * the read began, so only a read that accepts an old state may follow it (R19).
   * @returns false if no barrier that has started after `since` is under way.
   */
  follow(reader: Reader, since: number): boolean {
    const newest = this.#active.at(-1);
    if (newest === undefined || newest.startedAt <= since) return false;
    newest.readers.push(reader);
    return true;
  }

  takeWaiting(): Reader[] {
    const readers = this.#waiting;
    this.#waiting = [];
    return readers;
  }

  /** Starts a barrier for all waiting readers, if one may start. */
  start(step: Step, applied: Slot): void {
    const { members } = this.#group;
    if (members === null || this.#waiting.length === 0 || this.unanswered >= limits.log.barriersInFlight) return;
    const nearest = this.#nextAsksAll ? this.#everybody : this.#acceptorLatency.nearest(members, step.now);
    assert(nearest.length >= majorityOf(members.length), "R1 a barrier asks at least a majority");
    this.#nextAsksAll = false;

    const asksAll = nearest.length === members.length;
    const barrier: Barrier<Reader> = {
      id: this.#nextId,
      startedAt: step.now,
      readers: this.takeWaiting(),
      answers: new Map(),
      failed: new Set(),
      contacted: new Set(nearest),
      hedgeAt: asksAll ? null : step.now + this.#acceptorLatency.hedgeDelayMs(nearest),
      target: null,
    };
    this.#nextId += 1;
    this.#active.push(barrier);

    this.inquire(step, barrier.id, applied, nearest);
    if (barrier.hedgeAt !== null) step.wakeBy(barrier.hedgeAt);
  }

  /** M20: after a change of the acceptor set, restarts barriers without a majority, so two sets' answers never mix. */
  moved(): void {
    const open = this.#active.filter(({ target }) => target === null);
    // Barriers that have a target keep it, and no further answer counts for them.
    this.#active = this.#active.filter(({ target }) => target !== null).map((b) => ({ ...b, id: ended }));
    this.#waiting = [...open.flatMap(({ readers }) => readers), ...this.#waiting];
    this.#stuck = null;
  }

  /** Asks the remaining acceptors if one of the nearest is late or has failed. */
  askOthers(step: Step, applied: Slot): void {
    for (const barrier of this.#active) {
      if (barrier.target !== null || barrier.hedgeAt === null) continue;

      // After a failed call, the others are asked at once, and the remaining calls do not count as late.
      if (barrier.failed.size === 0) {
        if (step.now < barrier.hedgeAt) {
          step.wakeBy(barrier.hedgeAt);
          continue;
        }
        const late = [...barrier.contacted].filter((region) => !barrier.answers.has(region));
        for (const region of late) this.#acceptorLatency.failed(region);
      }

      const others = this.#everybody.filter((region) => !barrier.contacted.has(region));
      for (const region of others) barrier.contacted.add(region);
      barrier.hedgeAt = null;
      this.inquire(step, barrier.id, applied, others);
    }
  }

  /**
   * Asks further acceptors for barriers whose target is a slot that the leader is still completing. An acceptor is
   * asked only if it usually answers sooner than the leader sends its chosen values.
   */
  askAboutOpenSlots(step: Step, applied: Slot): void {
    if (this.#log.phase !== "idle") return;
    for (const { id, target, contacted } of this.#active) {
      const mayBeInFlight = target !== null && target > applied && target <= applied + limits.log.slotsInFlight;
      if (id === ended || !mayBeInFlight) continue;

      const near = this.#everybody.filter(
        (region) =>
          !contacted.has(region) && (this.#acceptorLatency.measured(region) ?? Infinity) < limits.log.learnGapMs,
      );
      for (const region of near) contacted.add(region);
      this.inquire(step, id, applied, near);
    }
  }

  get #everybody(): readonly string[] {
    return this.#group.knownMembers.map(({ region }) => region);
  }

  /** Asks acceptors for their votes, by default all. @param barrier its id, or `noBarrier`. */
  inquire(step: Step, barrier: number, applied: Slot, regions: readonly string[] = this.#everybody): void {
    assert(barrier !== ended, "M20 a barrier of an earlier set asks no acceptor of the new one");
    for (const region of regions) {
      this.#group.ask(step, { type: "inquire", region, barrier }, region, {
        type: "inquire",
        subject: LOG,
        above: applied,
      });
    }
  }

  /**
   * Handles the answer to an `inquire` call. Its votes are counted, whatever barrier it belongs to.
   * @returns "answered" if this completed a majority, or the barrier if it can no longer get one.
   */
  answered(
    region: string,
    id: number,
    reply: ProtocolReply | null,
    applied: Slot,
  ): "answered" | "nothing" | Completed<Reader> {
    const members = this.#group.knownMembers;
    if (reply?.type === "standing") {
      this.#log.noteBallot(reply.promised);
      this.#highestReported = Math.max(this.#highestReported, reply.highest, reply.floor);
      for (const vote of reply.votes) this.#log.countVote(region, vote, applied);
    }

    const barrier = this.#active.find((b) => b.id === id);
    if (barrier === undefined) return "nothing";
    const hadMajority = barrier.target !== null;

    if (reply?.type === "standing") {
      barrier.answers.set(region, slot(Math.max(reply.highest, reply.floor)));
      if (!isMajority(members, barrier.answers.keys())) return "nothing";
      // Any majority will do, so the one with the lowest reports counts (R7).
      const reports = [...barrier.answers.values()].toSorted((a, b) => a - b);
      const target = reports[majorityOf(members.length) - 1];
      assert(target !== undefined, "R1 a target rests on the reports of a majority");
      barrier.target = target;
      return hadMajority ? "nothing" : "answered";
    }

    // The call has failed.
    if (hadMajority) return "nothing";
    barrier.failed.add(region);
    if (members.length - barrier.failed.size >= majorityOf(members.length)) return "nothing";
    this.#active = this.#active.filter((b) => b !== barrier);
    return { readers: barrier.readers, startedAt: barrier.startedAt };
  }

  /** R1: removes and returns the barriers whose target is applied. */
  met(applied: Slot): readonly Completed<Reader>[] {
    const met = this.#active.filter((b) => b.target !== null && b.target <= applied);
    if (met.length > 0) this.#active = this.#active.filter((b) => !met.includes(b));
    return met.map(({ readers, startedAt }) => ({ readers, startedAt }));
  }

  /** The highest slot that a reader waits for, or null. */
  get target(): Slot | null {
    const targets = this.#active.map((b) => b.target).filter((t) => t !== null);
    return targets.length === 0 ? null : slot(Math.max(...targets));
  }

  /** The time in ms for which a reader has waited while the applied slot did not change. */
  stuckFor(now: Instant, applied: Slot): number {
    if (this.target === null) this.#stuck = null;
    else if (this.#stuck?.applied !== applied) this.#stuck = { applied, since: now };
    return this.#stuck === null ? 0 : now - this.#stuck.since;
  }

  /** Removes and returns the readers for which `isOver` is true. `target` is the slot that the reader waits for. */
  drop(isOver: (reader: Reader, target: Slot | null) => boolean): readonly Reader[] {
    if (this.#waiting.length === 0 && this.#active.length === 0) return [];
    const over: Reader[] = this.#waiting.filter((r) => isOver(r, null));
    this.#waiting = this.#waiting.filter((r) => !isOver(r, null));
    this.#active = this.#active.map((b) => {
      const gone = b.readers.filter((r) => isOver(r, b.target));
      over.push(...gone);
      return gone.length === 0 ? b : { ...b, readers: b.readers.filter((r) => !isOver(r, b.target)) };
    });
    this.#active = this.#active.filter((b) => b.readers.length > 0);
    return over;
  }
}
