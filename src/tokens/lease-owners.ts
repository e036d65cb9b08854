/**
 * A lease belongs to the API token whose number is in its id, so ownership needs no look-up (SPEC Z5). Ids are positive
 * int64: the bits 101, 20 bits of the token's number, and 40 bits that tell its leases apart. The ids of Consul's
 * sessions contain the number, too. All other ids belong to the root token. Pure.
 */
import { leaseId, type LeaseId } from "../support/brand.ts";

/** The largest number of a token that fits the 20 bits in a lease id. Root has the number 0. */
export const largestTokenNumber = 2 ** 20 - 1;

const ownBits = 40n;

/**
 * The lowest id of a token's lease. Root's own ids, such as counters or times in nanoseconds, stay below it. An id that
 * is derived from root's `Idempotency-Key` can lie above it. The chance that it lies in the range of a particular
 * token is 1 in 8 million.
 */
const firstId = 0b101n << 60n;
const firstIdOf = (number: number): bigint => firstId + (BigInt(number) << ownBits);

/** @returns the number of the API token that owns the lease, or 0 for root. */
export function ownerOf(lease: string): number {
  const session = /^session\/([0-9a-f]{5})[0-9a-f]{3}-[0-9a-f]{4}-8/.exec(lease)?.[1];
  if (session !== undefined) return Number.parseInt(session, 16);
  const number = /^[1-9][0-9]{18}$/.test(lease) ? Number((BigInt(lease) - firstId) >> ownBits) : 0;
  return number < 0 || number > largestTokenNumber ? 0 : number;
}

/**
 * The id of a Consul session: a UUID of version 8 that begins with the token's number. Root's sessions keep their UUID
 * of version 4.
 * @param uuid a random UUID.
 */
export const sessionIdOf = (number: number, uuid: string): string =>
  number === 0 ? uuid : `${number.toString(16).padStart(5, "0")}${uuid.slice(5, 14)}8${uuid.slice(15)}`;

/** Maps a decimal lease id into the token's own range of ids. An id that is already in that range is unchanged. */
export function leaseOfToken(number: number, lease: LeaseId): LeaseId {
  if (ownerOf(lease) === number) return lease;
  const id = BigInt(lease);
  if (number === 0) return leaseId(String(id | (1n << 61n)));
  // The odd factor spreads the upper bits, so ids that differ in few bits stay apart.
  const folded = BigInt.asUintN(Number(ownBits), id + (id >> ownBits) * 0x9e3779b97fn);
  return leaseId(String(firstIdOf(number) + folded));
}

/** The first and the last lease id of a token other than root. */
export const leasesOfToken = (number: number): readonly [first: string, last: string] => [
  String(firstIdOf(number)),
  String(firstIdOf(number + 1) - 1n),
];
