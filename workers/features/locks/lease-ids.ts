/** Creates lease ids: positive int64, as etcd clients expect, that contain their API token's number (SPEC Z5). */
import { leaseOfToken } from "../../../src/tokens/lease-owners.ts";
import { leaseId, type LeaseId } from "../../../src/support/brand.ts";
import { utf8 } from "../../../src/support/bytes.ts";
import { integerBetween } from "../../../src/support/random.ts";
import { hexDigest, idempotencyKey, type Sender } from "../../http/identity.ts";
import { leaseFor } from "../../replica-client/permissions/own-leases.ts";

export function drawLeaseId({ random, principal }: Sender): LeaseId {
  const digits = Array.from({ length: 16 }, () => integerBetween(random, 0, 15).toString(16));
  return leaseOfToken(principal.number, idFrom(digits.join("")));
}

/** An id for a new lease. With an `Idempotency-Key` it is derived from the key, so a retry gets the same lease. */
export async function newLeaseId(sender: Sender, headers: Headers): Promise<LeaseId> {
  const key = idempotencyKey(headers);
  if (key === null) return drawLeaseId(sender);
  // For the root token, this formula must never change: a retry across an upgrade must derive the same id.
  return leaseFor(sender, idFrom((await hexDigest(utf8(`lease/${key}`))).slice(0, 16)));
}

function idFrom(digits: string): LeaseId {
  const number = BigInt.asUintN(63, BigInt(`0x${digits}`));
  return leaseId(String(number === 0n ? 1n : number));
}
