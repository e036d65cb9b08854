/**
 * Reports decisions that a region has missed. Another region's acceptor stores the report, and acts on it (SPEC P10).
 *
 * A report lists ids, because with random ids a range would soon cover all decisions. A gateway that dies before its
 * report leaves a gap, which the next list or backup finds. Closing that gap would cost an alarm for every decision.
 */
import { incarnationOf } from "../../../../src/paxos/membership.ts";
import type { Missed } from "../../../../src/paxos/messages.ts";
import type { RequestContext } from "../../../context.ts";
import type { KnownSet } from "../../../replica-client/memory.ts";
import { callGroup } from "./calls.ts";

/** Tries the other acceptors, nearest first, until one has stored the report. */
export async function reportMissed(
  context: RequestContext,
  set: KnownSet,
  missed: Omit<Missed, "type">,
): Promise<void> {
  // An acceptor that has lost its storage never votes again. Its replacement inherits all decisions.
  if (missed.subjects.length === 0 || set.lost.has(missed.region)) return;
  for (const keeper of new Set([...context.regions, ...set.members.map(({ region }) => region)])) {
    if (set.sealed || keeper === missed.region || incarnationOf(set.members, keeper) === null) continue;
    if ((await callGroup(context, set, keeper, { type: "missed", ...missed }, Infinity)) !== null) return;
  }
}
