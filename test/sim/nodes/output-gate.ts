/**
 * Simulates the output gate of Durable Objects. Writes are confirmed after a delay, for several steps at once. No
 * message leaves the object before that. A crash discards all unconfirmed steps with their outgoing messages.
 */
import type { World } from "../world.ts";
import type { SimSql } from "./sim-sql.ts";

export class OutputGate {
  readonly #world: World;
  readonly #sql: SimSql;
  /** The duration of a confirmation, in ms. With 0, each step is confirmed before the next. */
  readonly #confirmMs: number;
  #open = false;
  #before = 0;
  #waits = false;
  #tail = 0;
  #held: (() => void)[] = [];

  constructor(world: World, sql: SimSql, confirmMs: number) {
    this.#world = world;
    this.#sql = sql;
    this.#confirmMs = confirmMs;
  }

  /** Starts a step. It sees all earlier writes, including unconfirmed ones. */
  begin(): void {
    if (this.#open) return;
    this.#open = true;
    this.#sql.begin();
    this.#before = this.#confirmMs === 0 ? 0 : this.#sql.changes;
  }

  /** Ends a step. Its effects run when all writes so far are confirmed. */
  end(effects: () => void): void {
    this.#held.push(effects);
    if (this.#confirmMs === 0 || this.#sql.changes === this.#before) return this.confirm();
    if (this.#waits) return;
    this.#waits = true;
    const tail = this.#tail;
    this.#world.after(this.#world.between(0, 2 * this.#confirmMs), () => {
      if (tail === this.#tail) this.confirm();
    });
  }

  confirm(): void {
    if (!this.#open) return;
    this.#sql.commit();
    this.#close().forEach((effects) => effects());
  }

  /** Discards everything since the last confirmation, as a crash does. */
  lose(): void {
    if (!this.#open) return;
    if (this.#held.length > 0) this.#world.count("tail-lost");
    this.#sql.rollback();
    this.#close();
  }

  /** Whether any writes are unconfirmed. */
  get holds(): boolean {
    return this.#held.length > 0;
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
