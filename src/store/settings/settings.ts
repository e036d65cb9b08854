/** Caches the namespace's quota and moved prefixes, so that a write needs no SQL for them. A change reloads them. */
import { revision } from "../../support/brand.ts";
import type { AppliedSemantics } from "../engine/meta/applied-semantics.ts";
import type { Keys } from "../engine/keys/keys.ts";
import { spanOf } from "../engine/keys/listing.ts";
import { settingSpace } from "../shared/key-space.ts";
import { logSemantics } from "../shared/semantics.ts";
import { decisionQuotaIn, moveIn, movesPrefix, quotaIn, quotaKey, type PrefixMove } from "./records.ts";

interface Current {
  readonly moves: readonly PrefixMove[];
  /** In bytes. Null: the default. */
  readonly quota: number | null;
  readonly boundsDecisions: boolean;
}

const none: Current = { moves: [], quota: null, boundsDecisions: false };
const newest = revision(Number.MAX_SAFE_INTEGER);
const unbounded = { limit: Number.MAX_SAFE_INTEGER - 1, maxBytes: Infinity };

export class NamespaceSettings {
  readonly #keys: Keys;
  readonly #semantics: AppliedSemantics;
  #current = none;
  #readAfter = -1;

  constructor(keys: Keys, semantics: AppliedSemantics) {
    this.#keys = keys;
    this.#semantics = semantics;
  }

  get current(): Current {
    const { settingsWritten } = this.#keys;
    if (settingsWritten === this.#readAfter || hasNoSettingsInOlderLog(this.#semantics)) return this.#current;
    const { rows } = this.#keys.page(spanOf(settingSpace), newest, unbounded);
    this.#readAfter = settingsWritten;
    const quota = rows.find(({ key }) => key === quotaKey) ?? null;
    this.#current = {
      moves: rows.filter(({ key }) => key.startsWith(movesPrefix)).map(moveIn),
      quota: quotaIn(quota),
      boundsDecisions: decisionQuotaIn(quota) !== null,
    };
    return this.#current;
  }
}

// --- logs from before 0.3.0, which must replay as they did then ---

/** Before 0.3.0, a namespace had no moves and no quota. */
const hasNoSettingsInOlderLog = ({ newest }: AppliedSemantics): boolean => newest < logSemantics.administration;
