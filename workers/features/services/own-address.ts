/**
 * The header `If-Address`, with which a process renews or removes only its own registration (SPEC S15). The address
 * identifies the process, because a stored instance has no field for an owner.
 */
import { assert } from "../../../src/support/assert.ts";
import { instanceKey } from "../../../src/services/keys.ts";
import type { InstanceRef } from "../../../src/services/model.ts";
import { decodeInstance } from "../../../src/services/records.ts";
import type { Consistency, Query } from "../../../src/replica/messages.ts";
import type { RequestContext } from "../../context.ts";
import { Problem } from "../../http/responses/problems.ts";
import { readAll } from "./send-many.ts";
import { asFailureOfWrite } from "./staleness.ts";

export interface Addressed {
  readonly ref: InstanceRef;
  /** The address and port that the stored instance must have, such as `10.0.0.5:8080`. */
  readonly ifAddress?: string | undefined;
}

/** @throws {Problem} if the header is invalid. */
export function addressIn(headers: Headers): string | undefined {
  const given = headers.get("if-address") ?? undefined;
  if (given === undefined || /^\S+:\d+$/.test(given)) return given;
  throw new Problem("invalid-header", "the header If-Address must be an address and a port, such as 10.0.0.5:8080");
}

/** Ignores letter case, and the brackets around an IPv6 address. */
const plain = (address: string): string => address.toLowerCase().replace(/^\[(.*)\]/, "$1");

/** @returns a refusal for each instance that is stored with another address. @throws {Problem} if a read fails. */
export async function replacedAmong(
  context: RequestContext,
  consistency: Consistency,
  all: readonly Addressed[],
): Promise<ReadonlyMap<Addressed, Problem>> {
  const asked = all.filter(({ ifAddress }) => ifAddress !== undefined);
  const queries = asked.map(({ ref }): Query => ({ type: "get", key: instanceKey(ref) }));
  const answers = await readAll(context, consistency, queries);
  const replaced = new Map<Addressed, Problem>();
  for (const [at, one] of asked.entries()) {
    const answer = answers[at];
    if (answer instanceof Problem) throw asFailureOfWrite(answer);
    assert(answer?.result.type === "entry", "a read is answered with its result");
    const record = answer.result.entry === null ? null : decodeInstance(answer.result.entry.value);
    if (record === null || plain(`${record.address}:${record.port}`) === plain(one.ifAddress ?? "")) continue;
    const detail = `another process has registered the instance ${one.ref.instance} with another address or port`;
    replaced.set(one, new Problem("instance-elsewhere", detail));
  }
  return replaced;
}

/**
 * For renewals, which must stay cheap: reads the nearest replica, and asks a majority only to confirm a refusal. So a
 * renewal can miss a change of address for as long as that replica lags behind.
 */
export async function replacedLately(
  context: RequestContext,
  all: readonly Addressed[],
): Promise<ReadonlyMap<Addressed, Problem>> {
  const near = await replacedAmong(context, { type: "local", maxAgeMs: null }, all);
  return replacedAmong(context, { type: "linearizable" }, [...near.keys()]);
}
