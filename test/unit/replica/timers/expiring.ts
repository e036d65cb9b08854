/** Drives an `Expiry` on a real store. Its barriers complete at once. */
import { Expiry } from "../../../../src/replica/timers/expiry.ts";
import type { ExpiryGuard, Operation } from "../../../../src/store/shared/command.ts";
import { Store } from "../../../../src/store/store.ts";
import { instant } from "../../../../src/support/brand.ts";
import { Driver, startTime } from "../../../support/store/driver.ts";

export class Expiring {
  readonly driver: Driver;
  readonly #guard: ExpiryGuard | null;
  expiry: Expiry;
  leading = true;
  barriers = 0;
  /** Regions whose acceptors do not answer. */
  silent: readonly string[] = [];

  constructor(guard: ExpiryGuard | null = null, driver = new Driver()) {
    this.driver = driver;
    this.#guard = guard;
    this.expiry = new Expiry(driver.store, guard);
  }

  get times() {
    return { now: instant(this.driver.now), logNow: instant(this.driver.now) };
  }

  get nextInMs(): number {
    return this.expiry.nextInMs(this.times, this.leading);
  }

  /** The replica loses its memory. */
  restart(): void {
    this.driver.store = new Store(this.driver.sql);
    this.expiry = new Expiry(this.driver.store, this.#guard);
  }

  drive(): ReturnType<Expiry["dueCommands"]> {
    return this.expiry.dueCommands(this.times, this.leading, this.driver.now);
  }

  /** One event, `ms` after the start. @returns the operations that were proposed and applied. */
  eventAt(ms: number): readonly Operation[] {
    const { driver, expiry } = this;
    driver.now = startTime + ms;
    if (this.drive() !== "confirm") return [];
    this.barriers += 1;
    expiry.confirmed();
    const commands = this.drive();
    if (commands === "confirm") throw new Error("one barrier is enough");
    for (const region of this.silent) expiry.observe(region, false, this.times.now);
    if (commands.length > 0) driver.apply(...commands);
    return commands.map(({ operation }) => operation);
  }

  /** Rings each alarm `lateMs` late until no lease is left. @returns the proposals, as type and time. */
  ringAll(lateMs = 0): readonly string[] {
    const proposed: string[] = [];
    for (let left = 50; left > 0 && this.driver.store.leases("", 1).length > 0; left -= 1) {
      const ms = this.driver.now - startTime + this.nextInMs + lateMs;
      proposed.push(...this.eventAt(ms).map(({ type }) => `${type} ${ms}`));
    }
    return proposed;
  }
}
