/**
 * Shares the connections and requests of a Checker, the Durable Object that runs health checks, so that slow targets do
 * not delay other checks (SPEC S11). A check is slow if its last run lasted for a second or ended with a timeout. Never
 * reads a clock.
 */
import { limits } from "../../support/limits.ts";
import type { CheckState, LocatedCheck } from "../model.ts";
import { isActive, isTimeout, type ActiveCheck } from "./check-results.ts";

export interface Contender {
  ref: LocatedCheck;
  /** When the check's next run is due, in ms. */
  nextAt: number;
  isSlow: boolean;
}

export interface Run<Entry> {
  readonly entry: Entry;
  readonly definition: ActiveCheck;
  readonly dueAt: number;
  /** Whether the check was slow before this run. `isSlow` says whether this run is slow. */
  readonly wasSlow: boolean;
  isSlow: boolean;
  isCancelled: boolean;
}

export interface Shared<Entry> {
  readonly cancel: readonly Run<Entry>[];
  readonly run: readonly Run<Entry>[];
  /** Due checks that need no connection. */
  readonly observe: readonly Entry[];
  /** When an alarm must renew the budget of requests, in ms. Infinity if no check waits for the budget. */
  readonly renewAt: number;
}

const hasFailed = ({ ref: { view } }: Contender): boolean => view.status === "critical" && view.output !== "";

export class Connections<Entry extends Contender> {
  /** The runs in progress, oldest first. */
  readonly #runs = new Set<Run<Entry>>();
  readonly #requests: number;
  #left: number;
  /** The run that gets the last requests of an alarm's budget, so that at least one chain of redirects completes. */
  #lastRun: Run<Entry> | null = null;
  #hasResult = false;

  /** @param requests how many requests the Checker may make during one alarm. */
  constructor(requests: number) {
    this.#requests = requests;
    this.#left = requests;
  }

  /** Resets the budget of requests. Called at the start of each alarm. */
  renew(): void {
    [this.#left, this.#lastRun, this.#hasResult] = [this.#requests, null, false];
  }

  /** Whether a run may make another request besides its first one. If not, it must end without a result. */
  mayRequest(run: Run<Entry>): boolean {
    if (this.#left <= limits.services.checkRedirects && (this.#left === 0 || (this.#lastRun ??= run) !== run))
      return false;
    this.#left -= 1;
    return true;
  }

  end(run: Run<Entry>, state: CheckState | null): void {
    this.#runs.delete(run);
    run.entry.isSlow = run.isSlow || (state === null ? run.wasSlow : isTimeout(run.definition, state));
    if (state !== null) this.#hasResult = true;
    // The platform has refused a request, so the remaining checks wait for the next alarm.
    else if (!run.isCancelled) this.#left = Math.min(this.#left, limits.services.checkRedirects);
  }

  share(due: readonly Entry[], isListed: (entry: Entry) => boolean, now: number): Shared<Entry> {
    const isQuick = ({ isSlow, ref }: Entry): boolean => !isSlow && isActive(ref.view.definition);
    const [run, observe]: [Run<Entry>[], Entry[]] = [[], []];
    const hasSlowRun = [...this.#runs].some(({ wasSlow }) => wasSlow);
    const ordered = inOrder(due, now);
    // Slow checks come last. One of them always runs, however busy the Checker is.
    const first = hasSlowRun ? [] : ordered.filter(({ isSlow }) => isSlow).slice(0, 1);
    let quick = due.filter(isQuick).length;
    for (const entry of new Set([...first, ...ordered])) {
      if (this.#left <= limits.services.checkRedirects) {
        return { cancel: [], run, observe, renewAt: this.#hasResult ? now : now + limits.services.checkTickMs };
      }
      const { definition } = entry.ref.view;
      if (!isActive(definition)) {
        // A critical check uses one request of the budget, because its report calls a replica.
        this.#left -= entry.ref.view.status === "critical" ? 1 : 0;
        this.#hasResult = true;
        observe.push(entry);
      } else if (this.#hasRoomFor(entry)) {
        const one = {
          entry,
          definition,
          dueAt: entry.nextAt,
          wasSlow: entry.isSlow,
          isSlow: false,
          isCancelled: false,
        };
        this.#left -= 1;
        this.#runs.add(one);
        run.push(one);
        quick -= entry.isSlow ? 0 : 1;
      }
    }
    return { cancel: this.#cancel(quick > 0, isListed), run, observe, renewAt: Infinity };
  }

  #hasRoomFor(entry: Entry): boolean {
    if (this.#runs.size >= limits.services.checksAtOnce) return false;
    const slow = [...this.#runs].filter(({ wasSlow }) => wasSlow).length;
    return !entry.isSlow || slow < limits.services.slowChecksAtOnce + (hasFailed(entry) ? 0 : 1);
  }

  /**
   * While quick checks wait and all runs are slow, only the oldest runs of slow checks continue. The other runs are
   * cancelled, and repeated later.
   */
  #cancel(areQuickWaiting: boolean, isListed: (entry: Entry) => boolean): readonly Run<Entry>[] {
    const runs = [...this.#runs];
    const isStuck = areQuickWaiting && runs.every(({ isSlow, wasSlow }) => isSlow || wasSlow);
    const kept = isStuck ? runs.filter(({ wasSlow }) => wasSlow).slice(0, limits.services.slowChecksAtOnce) : runs;
    const cancel = runs.filter((one) => !one.isCancelled && !(kept.includes(one) && isListed(one.entry)));
    for (const one of cancel) one.isCancelled = true;
    return cancel;
  }
}

/** The due checks in the order in which they run. */
export const inOrder = <Entry extends Contender>(due: readonly Entry[], now: number): readonly Entry[] =>
  due.toSorted((a, b) => rankOf(a, now) - rankOf(b, now));

/**
 * Lower ranks run first: new checks (newest first), then quick checks, then slow checks. A slow check that has failed
 * waits longer.
 */
function rankOf(entry: Contender, now: number): number {
  const { isSlow, nextAt, ref } = entry;
  if (isSlow) return 2 * now + nextAt + (hasFailed(entry) ? limits.services.checkTimeoutMs : 0);
  return ref.view.output === "" ? -nextAt : nextAt;
}
