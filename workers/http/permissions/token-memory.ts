/** What a gateway isolate remembers about API tokens. Every part is bounded. */
import type { Credential } from "../../../src/tokens/token-record.ts";
import type { Revision } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import { Lru } from "../../../src/support/memory/lru.ts";
import type { MemoryBudget } from "../../../src/support/memory/memory-budget.ts";
import { memoryPart, type Principal } from "../../context.ts";
import { Buckets } from "./rates.ts";
import type { SharedWork } from "./shared-work.ts";

export interface TokenPrincipal extends Principal {
  readonly credential: Credential;
  /** When the secret that the client has sent stops working, in ms since 1970. */
  readonly ends: number;
}

export const isStored = (principal: Principal): principal is TokenPrincipal => "credential" in principal;

/** What the system namespace holds for a secret at one revision. */
export interface SeenRecord {
  /** Null if no token has this secret. */
  readonly credential: Credential | null;
  readonly revision: Revision;
}

/** The result of the last lookup of a secret. Its times are those of `context.now()`. */
export interface KnownSecret {
  /** Null if no token has this secret. */
  readonly principal: TokenPrincipal | null;
  /** The revision at which the token's record was read from the system namespace, which stores all tokens. */
  readonly revision: Revision;
  /** When the gateway began the last first or routine check that succeeded. */
  readonly confirmedAt: number;
  readonly goodUntil: number;
  /** From this time on, a request with this secret starts a new lookup in the background. */
  renewAt: number;
  /** A later record in which a routine check saw the token end. It counts only without a majority (Z39). */
  reported: SeenRecord | null;
}

class TokenMemory {
  readonly #valid: Lru<KnownSecret>;
  /** Secrets that belong to no token. They have their own cache, so that guesses cannot displace valid secrets. */
  readonly #unknown = new Lru<KnownSecret>(limits.tokens.cachedTokens);
  /** The request rate of each API token, by token id. */
  readonly rates = new Buckets();
  readonly exchanges = new Buckets();
  /** The rate of failed logins, by client network (`networkOf`). */
  readonly failedLogins = new Buckets();
  /** The lookups of token records that are in progress, by secret. */
  readonly reads = new Lru<{ readonly sentAt: number; readonly work: SharedWork<KnownSecret> }>(
    limits.tokens.cachedTokens,
  );

  constructor(budget: MemoryBudget) {
    // A record weighs its characters, of up to two bytes each.
    this.#valid = budget.createCache(limits.tokens.cachedTokens, limits.tokens.cachedTokenBytes, 2);
  }

  /** False in a deployment that uses only the root token. */
  get isUsed(): boolean {
    return this.#valid.size > 0;
  }

  get(secret: string): KnownSecret | null {
    return this.#valid.get(secret) ?? this.#unknown.get(secret);
  }

  set(secret: string, known: KnownSecret): void {
    if (known.principal === null) {
      this.#valid.delete(secret);
      this.#unknown.set(secret, known);
    } else {
      this.#unknown.delete(secret);
      this.#valid.set(secret, known, JSON.stringify(known.principal.credential).length);
    }
  }
}

export const tokenMemoryOf = memoryPart((budget) => new TokenMemory(budget));
