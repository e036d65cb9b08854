/**
 * After a wrong edit of `SYNOD_REGIONS`, the system namespace can look empty, and every API token would look revoked.
 * This file finds out whether that is so. Strangers can cause the check, so a gateway repeats it rarely (SPEC F18).
 */
import { describeWrongRegions, type WrongRegions } from "../../../src/paxos/unlisted-regions.ts";
import { limits } from "../../../src/support/limits.ts";
import { memoryPart, type RequestContext } from "../../context.ts";
import { SharedWork } from "../../http/permissions/shared-work.ts";
import { Problem } from "../../http/responses/problems.ts";
import { systemContext } from "../../replica-client/system.ts";
import { searchUnlistedRegions } from "../decisions/acceptor-set/acceptors.ts";

/** The revision of a namespace in which nothing was written. */
export const emptyRevision = 1;

interface LastCheck {
  startedAt: number;
  running: SharedWork<void> | null;
  found: WrongRegions | null;
}

const lastCheckOf = memoryPart((): LastCheck => ({ startedAt: -Infinity, running: null, found: null }));

/** Looks for the system namespace in the unlisted regions. Call it when that namespace has turned out to be empty. */
export async function searchMissingSystem(context: RequestContext): Promise<void> {
  const last = lastCheckOf(context);
  const ageMs = context.now() - last.startedAt;
  if (ageMs < limits.regions.unlistedCheckMs) {
    if (ageMs < limits.log.statusMs) await last.running?.join(context, limits.log.statusMs);
    return;
  }
  last.startedAt = context.now();
  const search = searchUnlistedRegions(systemContext(context)).then((found) => {
    last.running = null;
    // The variables never change in a running gateway, so a later silence does not correct the list.
    last.found ??= found;
  });
  last.running = new SharedWork(context, search);
  await search;
}

/** @throws {Problem} if this gateway has found the system namespace in unlisted regions. */
export function refuseMissingSystem(context: RequestContext): void {
  const { found } = lastCheckOf(context);
  if (found !== null) throw new Problem("wrong-regions", describeWrongRegions(found));
}
