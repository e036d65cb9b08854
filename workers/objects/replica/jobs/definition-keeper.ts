/**
 * Makes a namespace's stored workflows and schedules, its definitions, follow the deployed code (SPEC J62). Each check
 * compares the store with the code, and so also finishes an interrupted one. Only the first replica that answers, in a
 * fixed order of the regions, writes. An object runs one version at a time, so two versions cannot overwrite each other
 * in turns (J63).
 *
 * A deployment wakes no object, and an awake object can keep the old code. So each replica wakes once more after it was
 * last used, and each replica checks when it starts. It then has the new code, and also pushes the jobs of new queues.
 */
import type { Operation } from "../../../../src/store/shared/command.ts";
import type { Store } from "../../../../src/store/store.ts";
import { sameValue } from "../../../../src/support/json/json-equal.ts";
import { limits } from "../../../../src/support/limits.ts";
import { markedSchedules, markKey, definitionChanges } from "../../../features/jobs/routes/definitions/changes.ts";
import { faultsOf, type Definitions } from "../../../features/jobs/routes/definitions/declared.ts";
import { freshIdentity } from "../../../http/identity.ts";
import type { PushPlatform } from "./pusher.ts";

export interface KeeperPlatform extends Pick<PushPlatform, "namespace" | "random" | "now" | "ask" | "afterwards"> {
  readonly store: Pick<Store, "get" | "list" | "firstTimer" | "revision">;
  /** True if the definitions come only from the replica's own Worker, so that they change only with `codeVersion`. */
  readonly isOwnCode: boolean;
  readonly codeVersion: () => number;
  /** The regions that come before this one in the order of J63. Null if this replica does not serve the namespace. */
  earlierRegions(): readonly string[] | null;
  /** Asks that region's replica for a check. @returns true if it has answered. */
  askToCheck(region: string): Promise<boolean>;
  definitions(): Promise<Definitions>;
  /** Sets the durable alarm, unless an earlier one is set. */
  alarmAt(at: number): void;
}

export class DefinitionKeeper {
  readonly #platform: KeeperPlatform;
  /** The definitions of the code at the last reading, and the version of that code. */
  #definitions: Definitions | null = null;
  #readVersion = 0;

  #checking: Promise<void> | null = null;
  #checkedAt = -Infinity;
  /** Whether a schedule is declared, or was when this object started. */
  #hasSchedules: boolean | null = null;
  /** True from the finding of a difference until all of its writes are applied. */
  #isBehind = false;
  #seenRevision: number;
  /** When this object has the code that sent the last write or request. */
  #newCodeAt = -Infinity;

  constructor(platform: KeeperPlatform) {
    this.#platform = platform;
    this.#seenRevision = platform.store.revision;
  }

  /** Called after each step of the replica. It leaves an empty namespace empty, so that a backup can be restored there. */
  checkIfDue(): void {
    const platform = this.#platform;
    if (platform.store.revision <= 1 || platform.earlierRegions() === null) return;
    if (platform.store.revision !== this.#seenRevision) this.noteUse();
    this.#seenRevision = platform.store.revision;
    this.#setAlarm();

    // A later region begins a check only at its start, because only then is its code known to be the deployed one.
    const mayCheck = this.#isFirst || this.#checkedAt === -Infinity || this.#isBehind;
    const isDue = mayCheck && Math.abs(platform.now() - this.#checkedAt) >= limits.jobs.declarationsMs;
    if (isDue && this.#checking === null) platform.afterwards(this.#startOrJoinCheck());
  }

  /** Called for a write or a request, which may come from newer code. The next `checkIfDue` sets the alarm. */
  noteUse(): void {
    this.#newCodeAt = this.#platform.now() + limits.jobs.codeUpdateMs;
  }

  /** For a request. In the first region, it settles when the definitions are stored, or that has failed. */
  async check(): Promise<void> {
    this.noteUse();
    if (!this.#isFirst) return this.checkIfDue();
    this.#setAlarm();
    await this.#startOrJoinCheck();
  }

  get #isFirst(): boolean {
    return this.#platform.earlierRegions()?.length === 0;
  }

  async #startOrJoinCheck(): Promise<void> {
    await (this.#checking ??= this.#compareAndWrite().finally(() => {
      this.#checking = null;
      this.#checkedAt = this.#platform.now();
    }));
  }

  /** Asks to be woken for the new code, for the retry of a write, and shortly before the next schedule fires. */
  #setAlarm(): void {
    const platform = this.#platform;
    if (this.#newCodeAt > platform.now()) platform.alarmAt(this.#newCodeAt);
    if (this.#isBehind) platform.alarmAt(platform.now() + limits.jobs.definitionsRetryMs);

    if (!this.#isFirst) return;
    // Without this alarm, a schedule that has left the code would fire once more.
    const earlyAt = platform.store.firstTimer("scheduleTimers") - limits.jobs.definitionsAheadMs;
    if (earlyAt <= platform.now() || earlyAt === Infinity) return;
    this.#hasSchedules ??= markedSchedules(platform.store).size > 0;
    if (this.#hasSchedules) platform.alarmAt(earlyAt);
  }

  async #compareAndWrite(): Promise<void> {
    const platform = this.#platform;
    const definitions = await this.#readDefinitions();
    if (definitions.schedules.size > 0) this.#hasSchedules = true;

    // If an earlier region answers, the writes are left to it (J63).
    const earlier = platform.earlierRegions();
    const differs = earlier !== null && definitionChanges(platform.store, definitions).flat().length > 0;
    this.#isBehind = differs && !(await this.#anyAnswers(earlier));
    if (!this.#isBehind) return;
    this.#setAlarm();

    // This replica may not have applied a pause, a write of the API or its own last write yet.
    const query = { type: "get", key: markKey("") } as const;
    const reply = await platform.ask({ type: "read", consistency: { type: "linearizable" }, query });
    if (reply.type !== "result" || !sameValue(platform.earlierRegions(), earlier)) return;
    for (const group of definitionChanges(platform.store, definitions)) {
      const applied = await Promise.all(group.map(async (operation) => this.#write(operation)));
      if (applied.includes(false)) return;
    }
    this.#isBehind = false;
  }

  /** Each region is asked twice. A deployment restarts objects, so one failed call does not show that a region is down. */
  async #anyAnswers(regions: readonly string[]): Promise<boolean> {
    for (const region of [...regions, ...regions]) if (await this.#platform.askToCheck(region)) return true;
    return false;
  }

  async #readDefinitions(): Promise<Definitions> {
    const previous = this.#definitions;
    const version = this.#platform.codeVersion();
    if (previous?.isComplete === true && this.#platform.isOwnCode && version === this.#readVersion) return previous;

    this.#readVersion = version;
    const loggedFaults = previous === null ? [] : faultsOf(previous);
    this.#definitions = await this.#platform.definitions();
    for (const fault of faultsOf(this.#definitions))
      if (this.#isFirst && !loggedFaults.includes(fault)) this.#log(fault);
    return this.#definitions;
  }

  /** @returns true if the operation was applied. */
  async #write(operation: Operation): Promise<boolean> {
    const reply = await this.#platform.ask({ type: "write", ...freshIdentity(this.#platform.random), operation });
    if (reply.type === "outcome" && ["put", "deleted", "jobs"].includes(reply.outcome.type)) return true;
    this.#log("a declared workflow or schedule was not stored, and Synod tries again", reply);
    return false;
  }

  #log(message: string, reply?: object): void {
    console.error(JSON.stringify({ message, namespace: this.#platform.namespace, reply }));
  }
}
