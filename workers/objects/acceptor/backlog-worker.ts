/**
 * An acceptor's alarm: works off the decisions that other regions have missed (SPEC P10). Each alarm takes one step for
 * each region, so that it stays within the platform's limits on calls and their chains. The tries are bounded, so an
 * idle namespace falls silent even if a region stays down.
 */
import { sealedBy } from "../../../src/paxos/identity.ts";
import { setDigest } from "../../../src/paxos/membership.ts";
import { subjectsVotedBy, type AcceptorRequest } from "../../../src/paxos/messages.ts";
import { pauseAfter } from "../../../src/support/timing/back-off.ts";
import { limits } from "../../../src/support/limits.ts";
import type { Backlog } from "./storage/backlog-storage.ts";
import type { ObjectAddress } from "../../adapters/port.ts";
import type { RequestContext } from "../../context.ts";
import { doubtSet, followSet, findSet } from "../../features/decisions/acceptor-set/acceptors.ts";
import { catchUp, comparePage } from "../../features/decisions/proposing/catching-up.ts";
import { Problem } from "../../http/responses/problems.ts";
import type { AcceptorExecutor } from "./acceptor-executor.ts";

export interface BacklogPlatform {
  /** This machine's clock in ms. */
  now(): number;
  /** Sets the durable alarm, in place of any other. */
  setAlarm(at: number): void;
  /** The context for calls to the acceptors. */
  contextOf(address: ObjectAddress): RequestContext;
}

const { catchUpMinMs, catchUpMaxMs, catchUpTries } = limits.decisions;

export class BacklogWorker {
  readonly #platform: BacklogPlatform;
  readonly #executor: AcceptorExecutor;
  /** When the alarm is due that this instance of the object has set. */
  #alarmAt: number | null = null;
  /** When this instance has ended its last try. */
  #triedAt = -Infinity;

  constructor(platform: BacklogPlatform, executor: AcceptorExecutor) {
    this.#platform = platform;
    this.#executor = executor;
  }

  /**
   * Call this after the acceptor has handled a request. An inquiry does not resume tries that have failed: it may be
   * another acceptor's try, and the two would keep each other awake.
   */
  resumeAfter(request: AcceptorRequest): void {
    const backlogs = this.#executor.storage.backlog.all();
    if (backlogs.length === 0) return;
    const isUse = request.body.type === "missed" || subjectsVotedBy(request).length > 0;
    if (isUse || backlogs.some(({ failures }) => failures === 0)) this.resume();
  }

  /** Sets the alarm if there is work, also after the tries have run out. */
  resume(): void {
    const backlogs = this.#executor.storage.backlog.all();
    if (backlogs.length === 0) return;
    const now = this.#platform.now();
    const at = Math.max(now + catchUpMinMs, Math.min(now, this.#triedAt) + pauseOf(backlogs));
    if (this.#alarmAt === null || at < this.#alarmAt || now > this.#alarmAt + limits.store.alarmLostMs) this.#set(at);
  }

  async alarm(): Promise<void> {
    const began = this.#executor.storage.backlog.all();
    await Promise.all(began.map(async (backlog) => this.#try(backlog)));
    this.#triedAt = this.#platform.now();
    this.#alarmAt = null;
    const left = this.#executor.storage.backlog.all().filter(({ failures }) => failures < catchUpTries);
    if (left.length > 0) this.#set(this.#triedAt + pauseOf(left));
  }

  #set(at: number): void {
    this.#alarmAt = at;
    this.#platform.setAlarm(at);
  }

  async #try(backlog: Backlog): Promise<void> {
    const progress = await this.#step(backlog).catch((error: unknown) => {
      if (error instanceof Problem) return null;
      // An unexpected error counts too. Otherwise each request would cause another try within a second.
      this.#executor.storage.backlog.update({ ...backlog, failures: backlog.failures + 1 });
      this.#triedAt = this.#platform.now();
      throw error;
    });
    const next = progress === null ? { ...backlog, failures: backlog.failures + 1 } : { ...progress, failures: 0 };
    this.#executor.storage.backlog.update(next);
  }

  /** Repairs one group of decisions, or else compares one page. @returns null if there was no progress. */
  async #step(backlog: Backlog): Promise<Backlog | null> {
    const { region, compareAfter } = backlog;
    const { storedIdentity: own, counter } = this.#executor.storage;
    const missed = this.#executor.storage.backlog.missedBy(region);
    // Only a new set of acceptors helps after a seal or a loss, and that set inherits all decisions.
    const dropped = (): Backlog => {
      this.#executor.storage.backlog.remove(region, missed, counter);
      return { ...backlog, compareAfter: null };
    };
    if (own === null || own.members === null || own.retired !== null || sealedBy(own) !== null) return dropped();
    const context = this.#platform.contextOf({ namespace: own.namespace, region: own.region });
    const set = own.set === undefined ? await findSet(context, "lookup", Infinity) : followSet(context, own.set);
    if (set !== null && (set.lost.has(region) || set.current.epoch > (own.set?.epoch ?? 0))) return dropped();
    if (set === null || setDigest(set.members) !== setDigest(own.members)) {
      doubtSet(context);
      return null;
    }
    if (missed.length > 0 || compareAfter === null) {
      const done = await catchUp(context, set, region, missed);
      this.#executor.storage.backlog.remove(region, done, counter);
      return done.length > 0 ? backlog : null;
    }
    const compared = await comparePage(context, set, [region, own.region], compareAfter);
    if (compared === null) return null;
    this.#executor.storage.backlog.add({ region, subjects: compared.subjects, wasSilent: true }, counter);
    return { ...backlog, compareAfter: compared.upTo };
  }
}

/** No pause after progress, and a growing one after failures. */
function pauseOf(backlogs: readonly Backlog[]): number {
  const failures = Math.min(...backlogs.map((backlog) => backlog.failures));
  return failures === 0 ? 0 : pauseAfter(failures - 1, catchUpMinMs, catchUpMaxMs);
}
