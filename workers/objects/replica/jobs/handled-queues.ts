/**
 * The queues whose jobs a replica pushes to handlers in a Worker, and their timers. The `Pusher` uses them beside the
 * stored timers of queues with a URL. All of it is in memory, and comes from the store and from the Worker's code. So a
 * replica claims only jobs for which it knows a handler (SPEC J44). It does nothing while no job waits (SPEC J46).
 *
 * A pushed job passes these files:
 *
 * 1. While jobs wait, this file asks the Worker's `Jobs` which queues have handlers (`features/jobs/declarations.ts`).
 * 2. `pusher.ts` claims the due jobs through the log, like any worker. The claim of a lone job shares the batch that
 *    creates the job (`src/replica/jobs/awaited-claims.ts`), and a peer is told to expect that batch (`notices.ts`).
 *    `attempt-runner.ts` runs the claimed jobs, and `lease-renewer.ts` renews their leases.
 * 3. `features/jobs/push.ts` delivers each job: by RPC to `workers/jobs.ts`, or for a queue with a URL as a signed
 *    request to `src/client/jobs/serve.ts`.
 * 4. Both call `src/client/jobs/pushed.ts`. A handler in a Worker starts once its replica has admitted it
 *    (`handler-caller.ts`) and noted the attempt (`sent-attempts.ts`).
 * 5. `attempt.ts` runs the handler, as it does for `synod.work`. It returns an outcome (`src/wire/job-outcome.ts`), and
 *    calls `onFailure`.
 * 6. `jobs` returns the outcome, and `serve` turns it into a response. The pusher reports it, and claims the next jobs
 *    in the same write.
 * 7. The handler's own client reports instead if the result has writes, or if the replica has restarted. A restarted
 *    replica releases the jobs that it has not noted.
 */
import { limits } from "../../../../src/support/limits.ts";
import { nextPause } from "../../../../src/support/timing/back-off.ts";
import type { ByteString } from "../../../../src/support/brand.ts";
import { partsOf } from "../../../../src/store/jobs/storage/keys.ts";
import type { QueueSettings } from "../../../../src/store/jobs/storage/record.ts";
import { jobPrefixes } from "../../../../src/store/shared/key-space.ts";
import type { Store } from "../../../../src/store/store.ts";
import type { HandlerSource } from "../../../adapters/port.ts";
import {
  changesFor,
  sharedQueueText,
  type Declaration,
  type Declarations,
} from "../../../features/jobs/declarations.ts";

export interface HandlersPlatform {
  readonly store: Pick<Store, "queue" | "list" | "claimable" | "takeChangedQueues">;
  /** How long declarations stay valid. Infinity for the replica's own Worker, because a deployment restarts the replica. */
  readonly validMs: number;
  /** A change of this number ends their validity at once. */
  readonly codeVersion: () => number;
  declarations(): Promise<Declarations>;
  /** This replica's own clock, in ms. */
  now(): number;
  logNow(): number;
  /** True if another replica is known to lead. */
  follows(): boolean;
  /** Calls `then` after `ms`. @returns a function that cancels the call. */
  after(ms: number, then: () => void): () => void;
  /** Sets the durable alarm, unless an earlier one is set. */
  alarmIn(ms: number): void;
  afterwards(work: Promise<unknown>): void;
}

interface WaitingQueue {
  readonly settings: QueueSettings;
  /** The log time from which a job can start. */
  readonly startAt: number;
}

export class HandledQueues {
  readonly #platform: HandlersPlatform;
  readonly #onChanged: () => void;
  /** The queues that have waiting jobs and no URL. */
  readonly #waiting = new Map<string, WaitingQueue>();

  // The declarations, in which the code of a Worker names its queues and their settings.
  #declared = new Map<string, Declaration>();
  /** When the declarations must be read again, by the replica's own clock. */
  #validUntil = -Infinity;
  /** The version of the code from which they were read. */
  #readVersion = 0;
  /** The pause after the last reading, if a Worker did not answer it, or a queue was shared. Otherwise 0. */
  #retryPauseMs = 0;
  /** True while a queue may lack its declaration for one of these reasons, or because of a refusal. */
  #isIncomplete = false;
  #reading: Promise<void> | null = null;

  #hasReadStore = false;
  #willNotify = false;

  /** @param onChanged is called when the timers may have changed without a step of the replica. */
  constructor(platform: HandlersPlatform, onChanged: () => void) {
    this.#platform = platform;
    this.#onChanged = onChanged;
  }

  /** Settles when the declarations that are being read have arrived, and the alarm for their jobs is set. */
  get settled(): Promise<void> | null {
    return this.#reading;
  }

  /** Follows the changes of the store. @returns the log time from which each queue with a handler is due. */
  timers(): readonly (readonly [queue: string, dueAt: number])[] {
    const platform = this.#platform;
    const isChanged = this.#updateWaiting();
    if (this.#waiting.size === 0) return [];

    // No queue is due without valid declarations. `onChanged` is called when they have arrived.
    const validMs = this.#validUntil - platform.now();
    if (!this.#isValid) {
      // The alarm covers a restart during the reading.
      if (isChanged) platform.alarmIn(limits.jobs.jobTimerPauseMs);
      void this.refresh();
      return [];
    }

    // A queue without a handler may get one from the next reading of the declarations.
    const queues = [...this.#waiting.keys()];
    const handled = queues.filter((queue) => this.#declared.has(queue));
    if (handled.length < queues.length) {
      if (this.#isIncomplete) platform.alarmIn(validMs);
      // The handler of a new job may have been deployed since the last reading.
      else if (isChanged && validMs < Infinity) this.#notifyIn(validMs);
    }

    // New settings may let a job start earlier. Only the leader writes them for that reason, so that replicas of two
    // versions do not undo each other's writes (J45).
    return handled.map((queue) => {
      const { settings, startAt = Infinity } = this.#waiting.get(queue) ?? {};
      const mustWriteSettings = !platform.follows() && this.#changesFrom(queue, settings) !== null;
      return [queue, mustWriteSettings ? 0 : startAt];
    });
  }

  /** Reads the declarations, unless they are valid. @returns the reading, or null. */
  refresh(): Promise<void> | null {
    if (!this.#isValid && this.#reading === null) {
      this.#reading = this.#readDeclarations();
      this.#platform.afterwards(this.#reading);
    }
    return this.#reading;
  }

  sourceOf(queue: string): HandlerSource | null {
    return this.#declared.get(queue)?.source ?? null;
  }

  /** The settings to write before the queue's next claim. Null: none. */
  changesOf(queue: string): Partial<QueueSettings> | null {
    return this.#changesFrom(queue, this.#platform.store.queue(queue).settings);
  }

  /** True if the queue has a handler by valid declarations, and has its declared settings. */
  isReady(queue: string): boolean {
    return this.#isValid && this.#declared.has(queue) && this.changesOf(queue) === null;
  }

  get #isValid(): boolean {
    return this.#validUntil > this.#platform.now() && this.#readVersion === this.#platform.codeVersion();
  }

  /** The Worker may have lost the handler, so the queue waits for new declarations. The store backs off (J28). */
  forgetDeclaration(queue: string): void {
    if (!this.#declared.delete(queue)) return;
    this.#isIncomplete = true;
    this.#validUntil = this.#platform.now() + limits.jobs.pushPauseFirstMs;
  }

  #changesFrom(queue: string, stored: QueueSettings | undefined): Partial<QueueSettings> | null {
    const declaration = this.#declared.get(queue);
    if (declaration === undefined || stored?.push !== null) return null;
    return changesFor(stored, declaration.settings);
  }

  async #readDeclarations(): Promise<void> {
    const platform = this.#platform;
    const version = platform.codeVersion();
    const { byQueue, shared, isComplete: haveAllAnswered } = await platform.declarations();
    for (const one of shared) console.error(JSON.stringify({ message: sharedQueueText(one) }));
    // The question is repeated while a queue is shared, so that its jobs start once only one Worker declares it.
    const isComplete = haveAllAnswered && shared.length === 0;
    this.#readVersion = version;
    this.#declared = new Map(byQueue);
    this.#isIncomplete = !isComplete;
    this.#retryPauseMs = isComplete
      ? 0
      : nextPause(this.#retryPauseMs, limits.jobs.pushPauseFirstMs, limits.jobs.pushPauseMostMs);
    this.#validUntil = platform.now() + (isComplete ? platform.validMs : this.#retryPauseMs);
    this.#reading = null;
    this.#onChanged();
  }

  #notifyIn(ms: number): void {
    if (this.#willNotify) return;
    this.#willNotify = true;
    this.#platform.after(ms, () => {
      this.#willNotify = false;
      this.#onChanged();
    });
  }

  /** Updates `#waiting`. @returns true if a queue has changed. The first reading of the store is no change. */
  #updateWaiting(): boolean {
    const { store } = this.#platform;
    const changed = store.takeChangedQueues("handlers");
    if (changed?.size === 0) return false;
    // Null means that any queue may have changed.
    if (changed === null) this.#waiting.clear();
    const now = this.#platform.logNow();
    for (const queue of changed ?? this.#allQueues()) {
      const { state, settings } = store.queue(queue);
      if (state.waiting === 0 || settings.push !== null) this.#waiting.delete(queue);
      else {
        const startAt = now + (store.claimable(queue, now).inMs ?? Infinity);
        this.#waiting.set(queue, { settings, startAt });
      }
    }

    const isChanged = this.#hasReadStore;
    this.#hasReadStore = true;
    return isChanged;
  }

  *#allQueues(): Generator<string> {
    const prefix = jobPrefixes["queue-state"];
    for (let after: ByteString | undefined = prefix; after !== undefined;) {
      const page = this.#platform.store.list({
        prefix,
        after,
        limit: limits.jobs.jobsMovedPerClaim,
        maxBytes: Infinity,
      });
      if (page.type !== "page") return;
      yield* page.entries.flatMap(({ key }) => partsOf(key)?.queue ?? []);
      after = page.more ? page.entries.at(-1)?.key : undefined;
    }
  }
}
