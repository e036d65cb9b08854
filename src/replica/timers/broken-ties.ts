/**
 * Ends the leases whose health checks have failed (`src/services/ties.ts`). A tie is a key that links a lease to
 * checks. This class reads the ties page by page after each change of the registry, and proposes ordinary commands.
 * They do no harm if they are late or repeated, so every replica does this.
 */
import { tiesPrefix } from "../../services/keys.ts";
import { endingsOf } from "../../services/ties.ts";
import type { Command } from "../../store/shared/command.ts";
import type { Store } from "../../store/store.ts";
import { assert } from "../../support/assert.ts";
import type { ByteString } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import type { Step } from "../step.ts";
import { dueCommand } from "./due-commands.ts";

export class BrokenTies {
  readonly #store: Store;
  /** The number of changes of the service registry when the last pass over the ties began. */
  #seen = -1;
  /** The key after which the current pass continues. Null between passes. */
  #after: ByteString | null = null;
  #notBefore = 0;
  /** When to repeat the pass, because the commands of the last pass may have been lost. */
  #retryAt = Infinity;

  constructor(store: Store) {
    this.#store = store;
  }

  /** Reads at most one page. @returns the commands to propose. */
  dueCommands(step: Pick<Step, "now" | "logNow" | "wakeBy">): readonly Command[] {
    const store = this.#store;
    if (!store.exists || store.loading) return [];
    const commands = step.now >= this.#nextAt() ? this.#readPage(step) : [];
    if (this.#nextAt() < Infinity) step.wakeBy(this.#nextAt());
    return commands;
  }

  #nextAt(): number {
    return this.#after !== null || this.#seen !== this.#store.registryFormat.changes ? this.#notBefore : this.#retryAt;
  }

  #readPage({ now, logNow }: Pick<Step, "now" | "logNow">): readonly Command[] {
    const store = this.#store;
    if (this.#after === null) [this.#seen, this.#retryAt] = [store.registryFormat.changes, Infinity];
    const after = this.#after ?? tiesPrefix;
    const page = store.list({
      prefix: tiesPrefix,
      after,
      limit: limits.services.tiePageKeys,
      maxBytes: limits.requests.pageBytes,
    });
    assert(page.type === "page", "the current revision is readable");
    this.#after = page.more ? (page.entries.at(-1)?.key ?? null) : null;
    // A namespace without ties sets no timer.
    if (page.entries.length > 0) this.#notBefore = now + limits.services.tiePauseMs;
    const operations = endingsOf(store, page.entries);
    if (operations.length > 0) this.#retryAt = now + limits.log.writeMs;
    return operations.map((operation) => dueCommand(store, logNow, operation));
  }
}
