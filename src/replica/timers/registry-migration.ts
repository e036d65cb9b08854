/**
 * Migrates the service registry to storage format 4 (SPEC S12). It reads the registry page by page and proposes repairs
 * as ordinary commands. It never changes a key itself: replicas are upgraded at different slots, and would differ (L2).
 * A first pass begins with the replica's first event. Later batches of semantics 1 may still write format 1, so a last
 * pass follows once the log has newer semantics.
 */
import { markOf } from "../../services/migrations/0004-checks-of-all-machines.ts";
import { repairOf } from "../../services/migrations/0004-states-of-registrations.ts";
import type { Command } from "../../store/shared/command.ts";
import { serviceSpace } from "../../store/shared/key-space.ts";
import type { Store } from "../../store/store.ts";
import { assert } from "../../support/assert.ts";
import { logTime, requestId } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import { randomIdentity, type Random } from "../../support/random.ts";
import type { Step } from "../step.ts";

const prefix = serviceSpace;

export class RegistryMigration {
  readonly #store: Store;
  readonly #random: Random;
  #pass: "first" | "waiting" | "last" | "done" = "first";
  /** The keys up to this one need no repair. */
  #after = prefix;
  /** The applied slot and the time when the repairs of the current page were proposed. */
  #proposed: { readonly slot: number; readonly at: number } | null = null;
  #notBefore = 0;

  constructor(store: Store, random: Random) {
    this.#store = store;
    this.#random = random;
  }

  /**
   * Reads at most one page. @param isUpgraded whether the log has semantics above 1, and this replica has caught up.
   * @returns the commands to propose.
   */
  dueCommands(step: Pick<Step, "now" | "logNow" | "wakeBy">, isUpgraded: () => boolean): readonly Command[] {
    const store = this.#store;
    if (this.#pass === "done" || !store.exists || store.registryFormat.isCurrent) return [];
    if (this.#after === prefix && isUpgraded()) this.#pass = "last";
    // Waits until a slot is applied after the last repairs. So no timer runs while the log has no majority.
    if (this.#pass === "waiting" || this.#proposed?.slot === store.appliedSlot) return [];
    const commands = step.now < this.#notBefore ? [] : this.#readPage(step);
    if (commands === null) return [];
    step.wakeBy(this.#notBefore);
    return commands;
  }

  /** @returns null at the end of a pass. */
  #readPage({ now, logNow }: Pick<Step, "now" | "logNow">): readonly Command[] | null {
    const store = this.#store;
    const page = store.list({
      prefix,
      after: this.#after,
      limit: limits.services.repairPageKeys,
      maxBytes: limits.requests.pageBytes,
    });
    assert(page.type === "page", "the current revision is readable");
    const repairs = page.entries
      .map((entry) => repairOf(store, entry) ?? markOf(store, entry))
      .filter((one) => one !== null);
    const last = page.entries.at(-1)?.key ?? this.#after;
    if (repairs.length === 0 && !page.more) return this.#endPass(last === prefix);
    this.#notBefore = now + limits.services.repairPauseMs;
    if (repairs.length === 0) {
      this.#after = last;
      this.#proposed = null;
      return [];
    }
    if (this.#proposed !== null && now < this.#proposed.at + limits.log.writeMs) return [];
    this.#proposed = { slot: store.appliedSlot, at: now };
    return repairs.map((operation) => ({
      id: requestId(`repair/${randomIdentity(this.#random)}`),
      deadline: logTime(Math.max(logNow, store.logTime) + limits.store.commandLifeMs),
      operation,
    }));
  }

  /** @param isEmpty true if the registry has no keys. The format is then not stored: another pass is cheaper. */
  #endPass(isEmpty: boolean): null {
    if (this.#pass === "last" && !isEmpty) this.#store.registryFormat.record();
    this.#pass = this.#pass === "last" ? "done" : "waiting";
    this.#after = prefix;
    this.#proposed = null;
    return null;
  }
}
