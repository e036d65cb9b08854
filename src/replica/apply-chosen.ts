/**
 * Applies chosen slots to the store, and does what follows from them: it answers the writes, tells the peers, and lets
 * the acceptors delete old votes. Upholds L5, L17, M12 and E14.
 */
import type { Command, Outcome } from "../store/shared/command.ts";
import { storeFloor } from "./consensus/stored-floor.ts";
import { withClaimedJobs } from "./jobs/claimed-jobs.ts";
import type { ReplicaParts } from "./parts.ts";
import type { Step } from "./step.ts";
import { positionOf } from "./views.ts";
import { commandKey } from "./writes/pending-commands.ts";
import { isRenewal } from "./writes/renewal-wait.ts";

export function applyChosen(parts: ReplicaParts, step: Step): void {
  const { store, applier, acceptors, leadership } = parts;
  let [commands, renewals] = [0, 0];
  const hasApplied = applier.apply(step, (command, outcome) => {
    commands += 1;
    if (isRenewal(outcome)) renewals += 1;
    answerWrite(parts, step, command, outcome);
  });
  if (!hasApplied) return;

  // If changes come frequently, `nextChange` notes when the next one is due. `advance.ts` notices if it does not come.
  parts.nextChange.observe(step, store.revision);
  // A replica is cut off while no majority of the acceptors answers it. New slots suggest that the network works again.
  // But they also reach a replica that can receive and cannot send, so it calls the acceptors to find out (L42).
  if (acceptors.isCutOff(step.clock)) acceptors.checkContact(step);

  // Some leader makes progress, so the pauses after failures start anew.
  leadership.asFollower.progressed();
  parts.background.expiry.progressed();

  // `activity` makes this replica tell its peers of the new slots. A follower omits that if the slots have only renewed
  // leases. A peer cannot miss a renewal, because it runs a barrier before it ends a lease (E14).
  const hasOnlyRenewed = commands > 0 && renewals === commands;
  if (leadership.leading || !hasOnlyRenewed) parts.peers.activity(step);

  // When the leader applies its own batch, the applier records that the store was current at the time of the proposal.
  // So the store's age is the time that the batch has taken, or less if a later barrier has ended meanwhile. The leader
  // paces its batches by that time, and notices when it is slow.
  if (leadership.leading) leadership.asLeader.batchEnded(step, applier.ageAt(step.now));
  raiseFloor(parts, step);
}

/** Sends the outcome to whoever waits for the command at this replica. */
function answerWrite(parts: ReplicaParts, step: Step, command: Command, outcome: Outcome): void {
  const { store, queue, acceptors, leadership } = parts;
  // The client has sent a past deadline, so the reply must tell it the log's time.
  if (outcome.type === "past-deadline") acceptors.clock.raiseTo(store.logTime, step.now);
  if (queue.size === 0) return;
  const key = commandKey(command);
  if (!queue.has(key)) return;

  const withJobs = withClaimedJobs(step, store, command.operation, outcome);
  queue.resolve(step, key, withJobs, positionOf(store, leadership), () => command.deadline);
}

/**
 * Raises the floor: the slot up to which the acceptors may delete their votes. Only the leader does that. Called when
 * this replica or a peer has applied further slots.
 */
export function raiseFloor(parts: ReplicaParts, step: Step): void {
  const { store, log, peers, trimming } = parts;
  if (!parts.leadership.leading) return;
  // While an operator prepares a change of regions, the replicas of the new regions may still need the votes (M12).
  if (parts.succession.planned(step) !== null) return;

  // An acceptor's limited storage holds both the log's votes and the decisions (single values outside the log). It keeps
  // the votes of `keptSlots` applied slots, so that a replica that lags a little needs no snapshot. That many large votes
  // would leave no room for decisions. So each extra piece of a batch above 1 MiB shortens this reserve by a slot (L17).
  const reserve = Math.max(0, trimming.keptSlots - store.recentPieces);
  const floor = peers.appliedByMajority(store.appliedSlot) - reserve;
  if (!log.raiseFloor(floor, trimming.step)) return;

  storeFloor(store.notes, parts.acceptors.set, floor);
  // This replica counts among those that have durably applied the slot, so its rows must be written first (L5).
  step.restsOnRows = true;
}
