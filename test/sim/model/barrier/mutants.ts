/**
 * The mutants of the read barrier's model: first the broken classes, then `barrierMutants` with the expected violations.
 */
import { stepAcceptor } from "../../../../src/paxos/acceptor.ts";
import type { ProtocolReply } from "../../../../src/paxos/messages.ts";
import { Barriers, type Completed } from "../../../../src/replica/reads/barriers.ts";
import { Log, type LogCall, type LogEvent } from "../../../../src/replica/consensus/log.ts";
import type { Step } from "../../../../src/replica/step.ts";
import { instant, slot, type Instant, type Slot } from "../../../../src/support/brand.ts";
import type { Reader } from "../log/machine.ts";
import { regions, type Budgets } from "../log/bounds.ts";
import type { Roles } from "../log/roles.ts";
import { logMutant, type LogMutant } from "../log/mutant.ts";

type Answered = "answered" | "nothing" | Completed<Reader>;

/** Counts each answer for two acceptors. */
class CountsAnAnswerTwice extends Barriers<Reader> {
  override answered(region: string, id: number, reply: ProtocolReply | null, applied: Slot): Answered {
    super.answered(region, id, reply, applied);
    return super.answered(regions.find((other) => other !== region) ?? region, id, reply, applied);
  }
}

/** Waits for the lowest slot that a majority reports. */
class TakesTheLowest extends Barriers<Reader> {
  readonly lowest = new Map<number, number>();
  override answered(region: string, id: number, reply: ProtocolReply | null, applied: Slot): Answered {
    if (reply?.type !== "standing") return super.answered(region, id, reply, applied);
    const before = this.lowest.get(id);
    const lowest = Math.min(before ?? reply.highest, reply.highest);
    this.lowest.set(id, lowest);
    // Only the last report of a majority decides.
    const highest = slot(before === undefined ? 0 : lowest);
    return super.answered(region, id, { ...reply, highest, floor: slot(0) }, applied);
  }
}

/** Lets a reader join a barrier that has already started. */
class LetsLateReadersJoin extends Barriers<Reader> {
  asking = false;
  late: readonly Reader[] = [];
  override inquire(step: Step, barrier: number, applied: Slot, regions?: readonly string[]): void {
    this.asking = true;
    super.inquire(step, barrier, applied, regions);
  }
  override join(reader: Reader): void {
    if (this.asking) this.late = [...this.late, reader];
    else super.join(reader);
  }
  override met(applied: Slot): readonly Completed<Reader>[] {
    const met = super.met(applied);
    if (met.length === 0) return met;
    const { late } = this;
    this.late = [];
    this.asking = false;
    return met.map((completed) => ({ ...completed, readers: [...completed.readers, ...late] }));
  }
}

/** Counts an answer to an earlier barrier for the latest one. */
class MixesBarriersUp extends Barriers<Reader> {
  latest = 0;
  override inquire(step: Step, barrier: number, applied: Slot, regions?: readonly string[]): void {
    this.latest = barrier;
    super.inquire(step, barrier, applied, regions);
  }
  override answered(region: string, _id: number, reply: ProtocolReply | null, applied: Slot): Answered {
    return super.answered(region, this.latest, reply, applied);
  }
}

/** Serves a read as soon as the target slot is known, without waiting for it. */
class ServesBeforeTheTarget extends Barriers<Reader> {
  override met(): readonly Completed<Reader>[] {
    return super.met(slot(Number.MAX_SAFE_INTEGER));
  }
}

/** Measures a state's age from the latest barrier, even if an earlier one completed. */
class CountsAgeFromTheLatestQuestion extends Barriers<Reader> {
  latest: Instant = instant(0);
  override start(step: Step, applied: Slot): void {
    this.latest = step.now;
    super.start(step, applied);
  }
  override met(applied: Slot): readonly Completed<Reader>[] {
    return super.met(applied).map((completed) => ({ ...completed, startedAt: this.latest }));
  }
}

/** A leader that measures a state's age from the time of applying. */
class CountsAgeFromApplying extends Log {
  latest: Instant = instant(0);
  override answered(step: Step, call: LogCall, reply: ProtocolReply | null, applied: Slot): LogEvent {
    this.latest = step.now;
    return super.answered(step, call, reply, applied);
  }
  override applied(at: Slot): Instant | null {
    return super.applied(at) === null ? null : this.latest;
  }
}

type NewBarriers = new (...start: ConstructorParameters<typeof Barriers<Reader>>) => Barriers<Reader>;
const made = (Broken: NewBarriers): Partial<Roles> => ({ makeBarriers: (...start) => new Broken(...start) });

const readsFindAll = "R1 a read finds all that was acknowledged before it";
const asCurrentAsSaid = "R4 a state is as current as it says";
const oneRead: Partial<Budgets> = { slots: 1, ballots: [1, 0], reads: 1 };
const twoReads: Partial<Budgets> = { ...oneRead, reads: 2 };

export const barrierMutants: readonly LogMutant[] = [
  logMutant("counts an answer for two acceptors", "Q1, R1", readsFindAll, oneRead, made(CountsAnAnswerTwice)),
  logMutant("waits for the lowest report", "R1", readsFindAll, oneRead, made(TakesTheLowest)),
  logMutant("serves before the target is applied", "R1", readsFindAll, oneRead, made(ServesBeforeTheTarget)),
  logMutant("lets late readers join", "R2", readsFindAll, twoReads, made(LetsLateReadersJoin)),
  logMutant("counts answers to an earlier barrier", "R1, Q2", readsFindAll, twoReads, made(MixesBarriersUp)),
  logMutant(
    "counts the age from the latest question",
    "R4",
    asCurrentAsSaid,
    twoReads,
    made(CountsAgeFromTheLatestQuestion),
  ),
  logMutant(
    "counts a leader's age from applying",
    "R4",
    asCurrentAsSaid,
    { ballots: [1, 1], clocks: true },
    { makeLog: (...start) => new CountsAgeFromApplying(...start) },
  ),
  logMutant("reports only what it trimmed", "R1", readsFindAll, oneRead, {
    stepAcceptor(view, request, clock) {
      const { persist, reply } = stepAcceptor(view, request, clock);
      return { persist, reply: reply.type === "standing" ? { ...reply, highest: reply.floor } : reply };
    },
  }),
];
