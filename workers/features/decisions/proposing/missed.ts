/**
 * Reports decisions that a region has missed. A value is chosen once a majority has voted, so the other acceptors may
 * lack it. The acceptor of another region stores the report, and later gives the region those values (SPEC P10).
 *
 * A report lists ids, because with random ids a range would soon cover all decisions.
 *
 * If a gateway dies before it reports, the region lacks the value until the next list or backup notices that. To
 * prevent this, an acceptor would have to set an alarm for every decision.
 */
import type { Ballot } from "../../../../src/paxos/ballot.ts";
import { incarnationOf } from "../../../../src/paxos/membership.ts";
import type { Missed, Subject } from "../../../../src/paxos/messages.ts";
import type { RequestContext } from "../../../context.ts";
import type { KnownSet } from "../../../isolate/memory.ts";
import { callGroup } from "./calls.ts";
import type { Rounds } from "./rounds.ts";

/**
 * Reports each region that is not known to have voted for a chosen value.
 * @param chosenUnder for each decision with a value, the ballot under which that value was chosen.
 */
export async function reportMissedVotes(
  context: RequestContext,
  { set, votes, silent }: Rounds,
  chosenUnder: ReadonlyMap<Subject, Ballot>,
): Promise<void> {
  for (const { region } of set.members) {
    const subjects: Subject[] = [];
    for (const [subject, ballot] of chosenUnder) {
      if (!votes.holds(region, subject, ballot)) subjects.push(subject);
    }
    await reportMissed(context, set, { region, subjects, wasSilent: silent.has(region) });
  }
}

/** Tries the other acceptors, nearest first, until one has stored the report. */
export async function reportMissed(
  context: RequestContext,
  set: KnownSet,
  missed: Omit<Missed, "type">,
): Promise<void> {
  if (missed.subjects.length === 0) return;
  // An acceptor that has lost its storage never votes again. Its replacement copies all decisions.
  if (set.lost.has(missed.region)) return;

  // `context.regions` is sorted by distance, but may lack some regions of the set.
  const memberRegions = set.members.map(({ region }) => region);
  const nearestFirst = new Set([...context.regions, ...memberRegions]);

  for (const region of nearestFirst) {
    // New acceptors have replaced a sealed set, and they too copy all decisions.
    if (set.sealed) return;
    const isMember = incarnationOf(set.members, region) !== null;
    if (!isMember || region === missed.region) continue;

    const replies = await callGroup(context, set, region, { type: "missed", ...missed }, Infinity);
    const isStored = replies !== null;
    if (isStored) return;
  }
}
