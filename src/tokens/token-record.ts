/** What the system namespace stores about API tokens, as JSON. A secret itself is never stored (SPEC Z10). Pure. */
import type { Revision } from "../support/brand.ts";
import type { Rule } from "./rules.ts";

/** The JWTs of another system that may be exchanged for a token. */
export interface Trust {
  readonly issuer: string;
  readonly audience: string;
  /** For each claim, the accepted values. A value that ends in `*` is a prefix. */
  readonly claims: Readonly<Record<string, readonly string[]>>;
  /** The address of the issuer's keys, if discovery does not find it. */
  readonly jwksUrl?: string;
  /** True if the claims need not name one owner, such as an organization. Anyone with the issuer's JWT may fit. */
  readonly anyOwner?: true;
  /**
   * Counts the trust's changes and rotations. A secret obtained for a JWT is valid while the trust's JSON text is
   * unchanged, and this number keeps an earlier text from returning. It is part of the trust, because stored secrets
   * have it in that text. Absent means 0. No response shows it.
   */
  readonly generation?: number;
}

/** The settings that a client chooses for a token. Times are in ms since 1970, and null means no limit. */
export interface TokenSettings {
  readonly name: string;
  readonly rules: readonly Rule[];
  readonly expires: number | null;
  /** The client addresses that may use the token, as ranges in CIDR notation. Empty: any address. */
  readonly addresses: readonly string[];
  /** The most requests per second at one gateway. */
  readonly rate: number | null;
  readonly maxBytes: number | null;
  /** The JWTs that may be exchanged for this token. A token with a trust has no secrets of its own. */
  readonly trust: Trust | null;
  /**
   * A stored record may have this mark, which no request sets or removes. Many holders have the token's secret, so they
   * cannot change any token, even with `tokens:write` (SPEC Z34).
   */
  readonly shared?: true | undefined;
}

export interface StoredSecret {
  /** The SHA-256 of the secret, in hexadecimal. */
  readonly digest: string;
  readonly created: number;
  /** When the secret expires, in ms since 1970. Null until a rotation replaces the secret. */
  readonly ends: number | null;
  /** The ids of the chain of tokens that issued this secret, without root. The token that requested it is last. */
  readonly issuedBy: readonly string[];
}

/** Stored under the token's id. */
export interface TokenRecord extends TokenSettings {
  readonly id: string;
  /** The number that marks the token's leases and its changes in the history. So no other token ever gets it. */
  readonly number: number;
  /** The token's secrets, the oldest first. */
  readonly secrets: readonly StoredSecret[];
  readonly created: number;
  /** The id of the token that created this one. */
  readonly createdBy: string;
}

/** Stored under the digest of a secret. */
export interface SecretRecord {
  readonly id: string;
  readonly lastUsed?: number;
  readonly exchanged?: {
    readonly created: number;
    readonly ends: number;
    /** The identity in the JWT. */
    readonly subject: string;
    /** The trust as JSON text. The secret is valid only while the token has this trust. */
    readonly trust: string;
  };
}

/** A secret with its token, read at one revision. */
export interface Credential {
  readonly digest: string;
  readonly secret: SecretRecord;
  readonly secretRevision: Revision;
  readonly token: TokenRecord;
  readonly tokenRevision: Revision;
}

/** When the secret stops working, in ms since 1970. It is 0 if the token does not accept this secret any more. */
export function endOf({ digest, secret: { exchanged }, token }: Credential): number {
  const isTrusted = exchanged?.trust === JSON.stringify(token.trust);
  const own = isTrusted ? exchanged : token.secrets.find((one) => one.digest === digest);
  return own === undefined ? 0 : Math.min(own.ends ?? Infinity, token.expires ?? Infinity);
}
