/**
 * Simulates the output gate of Durable Objects. Writes are confirmed after a delay, for several steps at once. No
 * message leaves the object before that. A crash discards all unconfirmed steps with their outgoing messages.
 *
 * On a slow disk, the messages wait further, until `commitMs` have passed since the last write before them. Such commits
 * overlap, so they form no queue. A crash during that wait keeps the rows and drops the messages.
 */
import type { Disk } from "../disk.ts";
import type { World } from "../world.ts";
import type { SimSql } from "./sim-sql.ts";

export class OutputGate {
  readonly #world: World;
  readonly #sql: SimSql;
  readonly #disk: Disk;
  /** The duration of a confirmation, in ms. With 0, each step is confirmed before the next. */
  readonly #confirmMs: number;
  #open = false;
  #before = 0;
  #waits = false;
  #tail = 0;
  #held: (() => void)[] = [];
  /** The number of changes at the end of the last step. Null unless the disk is slow. */
  #changesSeen: number | null = null;
  #slowCommitEndsAt = -Infinity;
  /** The steps whose messages wait for a slow commit. */
  #delayedSteps = 0;
  #isLost = false;

  constructor(world: World, sql: SimSql, disk: Disk, confirmMs: number) {
    this.#world = world;
    this.#sql = sql;
    this.#disk = disk;
    this.#confirmMs = confirmMs;
  }

  /** Starts a step. It sees all earlier writes, including unconfirmed ones. */
  begin(): void {
    this.#changesSeen = this.#disk.commitMs === 0 ? null : (this.#changesSeen ?? this.#sql.changes);
    if (this.#open) return;
    this.#open = true;
    this.#sql.begin();
    this.#before = this.#confirmMs === 0 ? 0 : this.#sql.changes;
  }

  /**
   * Ends a step.
   * @param send sends the step's messages.
   * @param onDurable runs before `send`, as soon as no crash can undo the writes so far.
   */
  end(send: () => void, onDurable?: () => void): void {
    const sendAt = this.#endOfSlowCommit();
    this.#held.push(() => {
      onDurable?.();
      this.#sendAt(sendAt, send);
    });

    if (this.#confirmMs === 0 || this.#sql.changes === this.#before) return this.confirm();
    if (this.#waits) return;
    this.#waits = true;
    const tail = this.#tail;
    this.#world.after(this.#world.between(0, 2 * this.#confirmMs), () => {
      if (tail === this.#tail) this.confirm();
    });
  }

  /** Runs `send` when a message that the object sends now would leave. Call it outside of a step. */
  pass(send: () => void): void {
    this.begin();
    this.end(send);
  }

  /** Starts a slow commit if the disk is slow and the object has written. @returns when the last one ends. */
  #endOfSlowCommit(): number {
    if (this.#changesSeen !== null && this.#sql.changes !== this.#changesSeen) {
      this.#world.count("slow-commit");
      this.#changesSeen = this.#sql.changes;
      this.#slowCommitEndsAt = Math.max(this.#slowCommitEndsAt, this.#world.now + this.#disk.commitMs);
    }
    return this.#slowCommitEndsAt;
  }

  #sendAt(at: number, send: () => void): void {
    const world = this.#world;
    if (at <= world.now && this.#delayedSteps === 0) return send();

    this.#delayedSteps += 1;
    world.after(at - world.now, () => {
      this.#delayedSteps -= 1;
      if (!this.#isLost) send();
    });
  }

  confirm(): void {
    if (!this.#open) return;
    this.#sql.commit();
    this.#close().forEach((effects) => effects());
  }

  /** Discards everything since the last confirmation, as a crash does. */
  lose(): void {
    this.#isLost = true;
    if (!this.#open) return;
    if (this.#held.length > 0) this.#world.count("tail-lost");
    this.#sql.rollback();
    this.#close();
  }

  /** Whether any messages wait for a commit. */
  get holds(): boolean {
    return this.#held.length > 0 || this.#delayedSteps > 0;
  }

  #close(): readonly (() => void)[] {
    const held = this.#held;
    this.#held = [];
    this.#open = false;
    this.#waits = false;
    this.#tail += 1;
    return held;
  }
}
