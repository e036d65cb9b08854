/**
 * Decides which instances a call avoids (SPEC S17). The rule: an instance is avoided for the calls that it has failed
 * since its last answer. A failed connection stands for all calls. A timeout or a status such as 503 stands only for
 * similar calls, because one endpoint may fail at every instance.
 */
import { Lru } from "../../support/memory/lru.ts";
import { pauseAfter } from "../../support/timing/back-off.ts";
import type { InstanceJson } from "../json-types.ts";
import { FailedCalls } from "./endpoints.ts";

type Located = Pick<InstanceJson, "address" | "port">;

/** The failures of an instance since its last answer. */
interface Streak {
  /** The calls that these failures stand for. */
  readonly calls: FailedCalls | "all";
  /** How often the instance was avoided. */
  count: number;
  avoidedUntil: number;
  /** The timeout of a trial call. */
  triedUntil: number;
}

interface History {
  answers: number;
  /** The endpoint of the last answer. Null once that endpoint has failed. */
  working: string | null;
  streak: Streak | null;
}

/** Takes the result of one attempt. */
export interface Report {
  readonly answered: () => void;
  /** @returns false if the failure was known. */
  readonly failed: (scope: "endpoint" | "instance") => boolean;
}

/** How long an address is avoided after its first failure, in ms. The time doubles with each failure. */
const firstAvoidedMs = 5_000;
const mostAvoidedMs = 60_000;
/** As many as the instances of the largest service. */
const rememberedAddresses = 20_000;
const everyEndpoint = "*";

/** Identifies a process. An id does not, because a new process may take over the id of a dead one. */
export const placeOf = ({ address, port }: Located): string => `${address}:${port}`;

export class Failures {
  readonly #histories = new Lru<History>(rememberedAddresses);

  isAvoided(instance: Located, endpoint: string): boolean {
    const history = this.#histories.get(placeOf(instance));
    const streak = history && streakFor(history, endpoint);
    return streak !== null && performance.now() < Math.max(streak.avoidedUntil, streak.triedUntil);
  }

  avoid(instance: Located): void {
    noteFailure(this.#historyOf(instance), everyEndpoint);
  }

  /** If the instance has failed before, other calls keep away from it while this attempt lasts. */
  beginAttempt(instance: Located, endpoint: string, timeoutMs: number): Report {
    const history = this.#historyOf(instance);
    const streak = streakFor(history, endpoint);
    if (streak !== null) streak.triedUntil = performance.now() + Math.min(timeoutMs, mostAvoidedMs);
    const answersBefore = history.answers;
    return {
      answered: () => {
        history.answers += 1;
        history.working = endpoint;
        history.streak = null;
      },
      failed: (scope) => {
        // The instance has answered another call since this attempt began, so it is not blamed.
        if (history.answers > answersBefore) return true;
        return noteFailure(history, scope === "instance" ? everyEndpoint : endpoint);
      },
    };
  }

  #historyOf(instance: Located): History {
    const history = this.#histories.get(placeOf(instance)) ?? { answers: 0, working: null, streak: null };
    this.#histories.set(placeOf(instance), history);
    return history;
  }
}

/** @returns null if the instance's failures say nothing about this endpoint. */
function streakFor({ streak, working }: History, endpoint: string): Streak | null {
  if (streak === null) return null;
  if (streak.calls === "all") return streak;
  return endpoint !== working && streak.calls.includes(endpoint) ? streak : null;
}

/** @returns false if the failure was known. Many calls fail together, and they count as one failure. */
function noteFailure(history: History, endpoint: string): boolean {
  const now = performance.now();
  const isForgotten = history.streak !== null && now > history.streak.avoidedUntil + mostAvoidedMs;
  const isFirstOfInstance = endpoint === everyEndpoint && history.streak?.calls !== "all";
  if (history.streak === null || isForgotten || isFirstOfInstance) {
    const calls = endpoint === everyEndpoint ? "all" : new FailedCalls(endpoint);
    history.streak = { calls, count: 0, avoidedUntil: -Infinity, triedUntil: -Infinity };
  }
  const { streak } = history;
  if (streak.calls !== "all") streak.calls.add(endpoint);
  if (history.working === endpoint) history.working = null;
  if (now < streak.avoidedUntil) return false;
  streak.avoidedUntil = now + pauseAfter(streak.count, firstAvoidedMs, mostAvoidedMs);
  streak.triedUntil = -Infinity;
  streak.count += 1;
  return true;
}
