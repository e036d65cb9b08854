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

  // New slots suggest that a cut has ended. But they also reach a replica that cannot send, so it checks (L42).
  parts.nextChange.observe(step, store.revision);
  if (acceptors.isCutOff(step.clock)) acceptors.checkContact(step);

  // Some leader makes progress, so the pauses after failures start anew.
  leadership.asFollower.progressed();
  parts.background.expiry.progressed();

  // A follower does not announce mere renewals. A peer gets them with the barrier that it runs before it ends a lease (E14).
  const hasOnlyRenewed = commands > 0 && renewals === commands;
  if (leadership.leading || !hasOnlyRenewed) parts.peers.activity(step);

  if (leadership.leading) leadership.asLeader.batchEnded(step, applier.ageAt(step.now));
  raiseFloor(parts, step);
}

/** Sends the outcome to whoever waits for the command at this replica. */
function answerWrite(parts: ReplicaParts, step: Step, command: Command, outcome: Outcome): void {
  const { store, queue, acceptors, leadership } = parts;
  // The client has sent a past deadline, so the reply must tell it the log's time.
  if (outcome.type === "past-deadline") acceptors.clock.raiseTo(store.logTime, step.now);
  if (queue.size === 0 || !queue.has(commandKey(command))) return;

  const withJobs = withClaimedJobs(step, store, command.operation, outcome);
  queue.resolve(step, commandKey(command), withJobs, positionOf(store, leadership), () => command.deadline);
}

/**
 * Raises the floor: the slot up to which the acceptors may delete their votes. Only the leader does that. Called when
 * this replica or a peer has applied further slots.
 */
export function raiseFloor(parts: ReplicaParts, step: Step): void {
  const { store, log, peers, trimming } = parts;
  if (!parts.leadership.leading) return;
  // The replicas of a planned acceptor set may still need the votes (M12).
  if (parts.succession.planned(step) !== null) return;

  // Acceptors keep the votes of the last `keptSlots` slots. A batch above 1 MiB is stored in pieces, and each extra
  // piece counts as one slot, so that large votes leave room for an acceptor's stored decisions (L17).
  const reserve = Math.max(0, trimming.keptSlots - store.recentPieces);
  const floor = peers.appliedByMajority(store.appliedSlot) - reserve;
  if (!log.raiseFloor(floor, trimming.step)) return;

  storeFloor(store.notes, parts.acceptors.set, floor);
  // This replica counts among those that have durably applied the slot, so its rows must be written first (L5).
  step.restsOnRows = true;
}
