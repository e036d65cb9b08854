/**
 * Brings other regions the decisions that they have missed, for example while they were down (SPEC P10). Gateways report
 * such decisions to an acceptor, which stores them as a "backlog" for each region. This is that acceptor's alarm.
 *
 * A backlog has up to two kinds of work: a list of missed decisions, and a comparison of all decisions, page by page,
 * which finds those that are not listed. Each alarm takes only one step for each region, so that it stays within the
 * platform's limits on calls.
 *
 * Failed steps are repeated after growing pauses, but only `catchUpTries` times. So an idle namespace falls silent
 * even if a region stays down. The next vote or report starts the alarm again.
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
   * Call this after the acceptor has handled a request. After failures, only a vote or a report starts the alarm again.
   * An inquiry does not, because it may come from another acceptor's alarm, and the two would keep each other awake.
   */
  resumeAfter(request: AcceptorRequest): void {
    const backlogs = this.#executor.storage.backlog.all();
    if (backlogs.length === 0) return;
    const isVoteOrReport = request.body.type === "missed" || subjectsVotedBy(request).length > 0;
    if (isVoteOrReport || backlogs.some(({ failures }) => failures === 0)) this.resume();
  }

  /** Sets the alarm if there is work, also after the tries have run out. */
  resume(): void {
    const backlogs = this.#executor.storage.backlog.all();
    if (backlogs.length === 0) return;
    const now = this.#platform.now();
    // `#triedAt` lies in the future if the clock was set back.
    const pauseEndsAt = Math.min(now, this.#triedAt) + pauseOf(backlogs);
    const at = Math.max(now + catchUpMinMs, pauseEndsAt);

    // An alarm that is long overdue counts as lost.
    const setAt = this.#alarmAt;
    const hasTimelyAlarm = setAt !== null && setAt <= at && now <= setAt + limits.store.alarmLostMs;
    if (!hasTimelyAlarm) this.#set(at);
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

  /** Takes one step, and stores the backlog with its new number of failures in a row. */
  async #try(backlog: Backlog): Promise<void> {
    const progress = await this.#step(backlog).catch((error: unknown) => {
      if (error instanceof Problem) return null;
      // A bug counts as a failure too. Otherwise each request would cause another try within a second.
      this.#executor.storage.backlog.update({ ...backlog, failures: backlog.failures + 1 });
      this.#triedAt = this.#platform.now();
      throw error;
    });
    const next = progress === null ? { ...backlog, failures: backlog.failures + 1 } : { ...progress, failures: 0 };
    this.#executor.storage.backlog.update(next);
  }

  /**
   * Brings the region some of its missed decisions. If none is listed, compares the next page.
   * @returns what is left of the backlog. Null if there was no progress.
   */
  async #step(backlog: Backlog): Promise<Backlog | null> {
    const { region, compareAfter } = backlog;
    const { storedIdentity: own, counter } = this.#executor.storage;
    const missed = this.#executor.storage.backlog.missedBy(region);

    // The work is useless if either acceptor is out of service. Their replacements copy all decisions anyway.
    const dropWork = (): Backlog => {
      this.#executor.storage.backlog.remove(region, missed, counter);
      return { ...backlog, compareAfter: null };
    };
    if (own === null || own.members === null || own.retired !== null || sealedBy(own) !== null) return dropWork();

    // An acceptor of the namespace's first set has no `set` stored, and searches for it as a gateway does.
    const context = this.#platform.contextOf({ namespace: own.namespace, region: own.region });
    const set = own.set === undefined ? await findSet(context, "lookup", Infinity) : followSet(context, own.set);
    const hasRegionLostStorage = set !== null && set.lost.has(region);
    const hasLaterSet = set !== null && set.current.epoch > (own.set?.epoch ?? 0);
    if (hasRegionLostStorage || hasLaterSet) return dropWork();

    // The set that was found is not this acceptor's, and no later one. The next try searches again.
    if (set === null || setDigest(set.members) !== setDigest(own.members)) {
      doubtSet(context);
      return null;
    }

    const isComparisonNext = missed.length === 0 && compareAfter !== null;
    if (!isComparisonNext) {
      const done = await catchUp(context, set, region, missed);
      this.#executor.storage.backlog.remove(region, done, counter);
      return done.length > 0 ? backlog : null;
    }

    // What the region lacks in this page joins the list, which the next steps work off.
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
