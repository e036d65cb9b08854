/**
 * A replica's durable note of the attempts that have reached their handlers. After a restart, the note tells which of the
 * replica's claimed jobs never started, so that the `Pusher` can release them (SPEC J73). A lost note releases nothing.
 */
import type { AttemptReport, AttemptUpdate, JobExchange } from "../../../../src/store/jobs/queues/job-commands.ts";
import { partsOf, recordKey } from "../../../../src/store/jobs/storage/keys.ts";
import { readJob } from "../../../../src/store/jobs/storage/record.ts";
import type { Store } from "../../../../src/store/store.ts";
import { limits } from "../../../../src/support/limits.ts";

export type Attempt = Omit<AttemptReport, "update">;

/** The release of an attempt that no handler has begun (J94). */
export const unstarted: AttemptUpdate = { type: "released", isUnstarted: true };

export interface NotePlatform {
  readonly store: Pick<
    Store,
    "get" | "queue" | "jobs" | "notes" | "loading" | "revision" | "logTime" | "takeChangedQueues"
  >;
  logNow(): number;
  hasLeft(): boolean;
  after(ms: number, then: () => void): () => void;
  /** Runs a write, and restarts the replica if it fails. */
  orRestart(write: () => void): void;
}

interface Note {
  /** For each queue, the revision after which the note covers its claims. */
  readonly since: readonly (readonly [queue: string, revision: number])[];
  readonly sent: readonly Attempt[];
}

const isAmong = (attempts: readonly Attempt[], { queue, job, token }: Attempt): boolean =>
  attempts.some((one) => one.token === token && one.job === job && one.queue === queue);

export class SentAttempts {
  readonly #store: NotePlatform["store"];
  readonly #platform: NotePlatform;

  // The search for unsent attempts, which runs only for some time after a start.
  /** A claim from before the restart may still be on its way. After this log time its deadline has passed. */
  readonly #searchUntil: number;
  /** The log time of the last search. */
  #searchedAt = 0;
  /** The store's revision when a queue was last seen to change. */
  #changedRevision = 0;
  /** The claims up to this revision were searched. */
  #searchedRevision = 0;
  /** The attempts that a search has returned already. */
  readonly #found: Attempt[] = [];
  /** For each open claim, the store's revision before the claim was sent. */
  readonly #revisionBeforeClaim = new Map<JobExchange["claim"], number>();

  // The attempts whose handlers wait for the next write of the note, and that write.
  readonly #arrived: Attempt[] = [];
  #adding: Promise<boolean> | null = null;

  constructor(platform: NotePlatform) {
    this.#platform = platform;
    this.#store = platform.store;
    this.#searchUntil = platform.logNow() + 2 * limits.store.commandLifeMs;
  }

  /** Must precede each claim for a handler, because a restart searches only the queues in the note. Writes only once. */
  rememberQueue(queue: string): void {
    const { since, sent } = this.#read();
    if (this.#store.loading || since.some(([name]) => name === queue)) return;
    this.#write({ since: [...since, [queue, this.#store.revision]], sent });
  }

  /** Until `claimClosed`, the claim's attempts may be in the store but not yet in memory. `takeUnsent` skips them. */
  claimOpened(claim: JobExchange["claim"]): void {
    this.#revisionBeforeClaim.set(claim, this.#store.revision);
  }

  claimClosed(claim: JobExchange["claim"]): void {
    this.#revisionBeforeClaim.delete(claim);
  }

  /**
   * The handler waits for the result, which the platform holds until the note is durable (D1). A note before the call
   * would not do: a restart between the two would leave a job that nobody releases.
   * @returns false if the handler must not start.
   */
  async add(attempt: Attempt): Promise<boolean> {
    this.#arrived.push(attempt);
    return (this.#adding ??= this.#addArrived());
  }

  async #addArrived(): Promise<boolean> {
    // The handlers that start together share one write.
    await new Promise<void>((resolve) => void this.#platform.after(0, resolve));
    this.#adding = null;
    const arrived = this.#arrived.splice(0);
    if (this.#store.loading || this.#platform.hasLeft()) return false;

    // The attempts that have ended leave the note, so that it stays small.
    const { since, sent } = this.#read();
    this.#write({ since, sent: [...sent.filter((attempt) => this.#isRunning(attempt)), ...arrived] });
    return true;
  }

  /**
   * The worker's running attempts that were never sent, each only once.
   * @param held the attempts that the replica has in memory.
   */
  takeUnsent(worker: string, held: Iterable<Attempt>): readonly Attempt[] {
    if (this.#searchedAt > this.#searchUntil || this.#store.loading) return [];
    this.#searchedAt = this.#store.logTime;

    // An attempt's token is the revision of its claim. So only a token above `settled` can belong to an open claim.
    const settled = Math.min(this.#store.revision, ...this.#revisionBeforeClaim.values());
    if (this.#store.takeChangedQueues("unsent")?.size !== 0) this.#changedRevision = this.#store.revision;
    if (this.#searchedRevision >= Math.min(settled, this.#changedRevision)) return [];
    this.#searchedRevision = settled;

    const { since, sent } = this.#read();
    const accountedFor = [...sent, ...held, ...this.#found];
    const unsent = since
      .flatMap(([queue, revision]) => this.#attemptsOf(worker, queue).filter(({ token }) => token > revision))
      .filter((attempt) => attempt.token <= settled && !isAmong(accountedFor, attempt));
    this.#found.push(...unsent);
    return unsent;
  }

  #attemptsOf(worker: string, queue: string): readonly Attempt[] {
    // Pushes to a URL are not noted.
    if (this.#store.queue(queue).settings.push !== null) return [];
    const { jobs } = this.#store.jobs({ queue, which: "running", after: null, limit: limits.jobs.pushesMost });
    return jobs.flatMap(({ key, value }) => {
      const record = readJob(value);
      return record.worker === worker ? [{ queue, job: partsOf(key)?.rest ?? "", token: record.token }] : [];
    });
  }

  #isRunning({ queue, job, token }: Attempt): boolean {
    const entry = this.#store.get(recordKey(queue, job));
    const record = entry === null ? null : readJob(entry.value);
    return record?.state === "running" && record.token === token;
  }

  #read(): Note {
    const text = this.#store.notes.get("sent-attempts");
    return text === null ? { since: [], sent: [] } : (JSON.parse(text) as Note);
  }

  #write(note: Note): void {
    this.#platform.orRestart(() => this.#store.notes.set("sent-attempts", JSON.stringify(note)));
  }
}
