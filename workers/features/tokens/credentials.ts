/**
 * Reads the stored credential of a secret from the system namespace, and writes when it was last used.
 *
 * A credential consists of two records. The secret's record is stored under the secret's SHA-256 (its "digest"), and
 * has the id of its token. The token's record is stored under that id, and has the rules. Nothing here uses a cache.
 */
import type { SecretRead } from "../../../src/tokens/checks.ts";
import { endOf, type Credential, type SecretRecord, type TokenRecord } from "../../../src/tokens/token-record.ts";
import type { Consistency } from "../../../src/replica/messages.ts";
import { systemKey } from "../../../src/store/shared/key-space.ts";
import type { Revision } from "../../../src/support/brand.ts";
import { utf8 } from "../../../src/support/bytes.ts";
import { limits } from "../../../src/support/limits.ts";
import type { RequestContext } from "../../context.ts";
import { hexDigest } from "../../http/identity.ts";
import { changeRecords, putRecord, readRecords, unchanged } from "../../replica-client/system.ts";

/** What `endOf` returns for a secret that its token no longer accepts, for example after a rotation. */
const noLongerAccepted = 0;

export const digestOf = async (secret: string): Promise<string> => hexDigest(utf8(secret));

export interface StoredSecret extends SecretRead {
  /** True if the secret has a record, even if its token is gone or no longer accepts it. */
  readonly wasIssued: boolean;
}

/**
 * Reads both records of a credential at one revision.
 * @param id the token's id, if it is known. Otherwise a further read finds it first.
 * @param firstCopyMs as in `read`.
 */
export async function readCredential(
  context: RequestContext,
  digest: string,
  id: string | undefined,
  consistency?: Consistency,
  firstCopyMs?: number,
): Promise<StoredSecret> {
  const secretKey = systemKey("secret", digest);
  if (id === undefined) {
    const { records, revision } = await readRecords<[SecretRecord]>(context, [secretKey], consistency, firstCopyMs);
    const [found] = records;
    if (found === null) return notFound(revision, { wasIssued: false });
    return readCredential(context, digest, found.value.id, consistency, firstCopyMs);
  }

  const keys = [secretKey, systemKey("token", id)] as const;
  const { records, revision } = await readRecords<[SecretRecord, TokenRecord]>(context, keys, consistency, firstCopyMs);
  const [secret, token] = records;
  if (secret === null || token === null) return notFound(revision, { wasIssued: secret !== null });

  const credential = {
    digest,
    secret: secret.value,
    secretRevision: secret.modRevision,
    token: token.value,
    tokenRevision: token.modRevision,
  };
  const ends = endOf(credential);
  if (ends === noLongerAccepted) return notFound(revision, { wasIssued: true });

  // `ends` is a time of the wall clock. The cache uses the gateway's steady clock, which never goes back.
  const expiresAt = context.now() + (ends - context.clock());
  return { credential, expiresAt, revision, wasIssued: true };
}

function notFound(revision: Revision, { wasIssued }: Pick<StoredSecret, "wasIssued">): StoredSecret {
  return { credential: null, expiresAt: Infinity, revision, wasIssued };
}

/** Stores the present time as `lastUsed` of the secret, unless that was done recently. Never rejects. */
export async function storeLastUse(context: RequestContext, credential: Credential): Promise<void> {
  const { digest, secret, secretRevision } = credential;
  const lastUsed = context.clock();
  const wasStoredRecently = lastUsed < (secret.lastUsed ?? -Infinity) + limits.tokens.lastUsedMs;
  // A secret that was exchanged for a JWT is not among its token's `secrets`, so no route would show its `lastUsed`.
  const isFromLogin = secret.exchanged !== undefined;
  const hasExpired = lastUsed >= endOf(credential);
  if (wasStoredRecently || isFromLogin || hasExpired) return;

  // The secret may have been deleted since it was read. The comparison keeps this write from bringing it back.
  const key = systemKey("secret", digest);
  const write = putRecord(key, { ...secret, lastUsed });
  await changeRecords(context, [unchanged(key, secretRevision)], [write]).catch(() => null);
}
