/** Applies the chosen log to the reference model of the store. The result is what every replica should have done. */
import { decodeBatch } from "../../../src/store/commands/batch-codec.ts";
import type { ClientReply } from "../../../src/replica/messages.ts";
import type { Command, Outcome } from "../../../src/store/shared/command.ts";
import { limits } from "../../../src/support/limits.ts";
import { nameOfCommand } from "../history.ts";
import { PlainStore } from "../replay/plain-store.ts";
import { canonical } from "../replay/canonical.ts";
import type { RunState } from "./checker.ts";
import { violated } from "../violated.ts";
import type { ChosenLog } from "./chosen-log.ts";

/** A command at the position in the log where it was first applied or rejected. */
export interface AppliedCommand {
  readonly command: Command;
  readonly outcome: Outcome;
  readonly slot: number;
  /** The store's revisions before and after the command. */
  readonly before: number;
  readonly after: number;
}

const isMomentary = (outcome: Outcome): boolean => outcome.type === "refused" && outcome.why === "queue-full";

const isEqual = (a: Outcome, b: Outcome): boolean => canonical(a) === canonical(b);

/** The state of the store after a slot. */
export interface SlotState {
  readonly revision: number;
  readonly stamp: number;
  readonly compacted: number;
}

export interface Replay {
  readonly model: PlainStore;
  /** By command: the outcomes of all its copies, as canonical text. */
  readonly outcomes: ReadonlyMap<string, ReadonlySet<string>>;
  /** By command: its first copy. */
  readonly first: ReadonlyMap<string, AppliedCommand>;
  /** By command: the first copy that met its deadline and has a final outcome. */
  readonly carried: ReadonlyMap<string, AppliedCommand>;
  /** By slot; 0 is before the first. */
  readonly stands: readonly SlotState[];
}

/** The reply that a client received for a command. */
export interface CommandReply {
  readonly id: string | null;
  readonly reply: ClientReply | null;
}

export const allReplies = ({ keys, driver, pipelines, registry }: RunState): readonly CommandReply[] => [
  ...keys.history,
  ...driver.asked,
  ...pipelines.told,
  ...registry.told,
];

/** The first command whose reported outcome differs from the model's, or null if all agree. */
export function firstMismatch(
  runState: RunState,
): (AppliedCommand & { readonly name: string; readonly told: string }) | null {
  const replayed = replayOf(runState.chosen);
  const { carried, first: copies, outcomes } = replayed;
  let first: (AppliedCommand & { readonly name: string; readonly told: string }) | null = null;
  for (const { id, reply } of allReplies(runState)) {
    if (id === null || reply?.type !== "outcome") continue;
    const place = carried.get(id) ?? copies.get(id);
    const told = canonical(reply.outcome);
    if (place === undefined || outcomes.get(id)?.has(told) === true) continue;
    if (first === null || place.slot < first.slot || (place.slot === first.slot && place.after < first.after))
      first = { ...place, name: id, told };
  }
  return first;
}

const parted = new WeakMap<ChosenLog, { readonly slot: number; readonly revision: number }>();

/**
 * The position up to which the model and the responses agree. Checkers that use the model stop there, because later
 * differences are consequences of the first one.
 */
export function agreedPrefix(runState: RunState): { readonly slot: number; readonly revision: number } {
  const known = parted.get(runState.chosen);
  if (known !== undefined) return known;
  const mismatch = firstMismatch(runState);
  const upTo =
    mismatch === null ? { slot: Infinity, revision: Infinity } : { slot: mismatch.slot, revision: mismatch.before };
  parted.set(runState.chosen, upTo);
  return upTo;
}

const replays = new WeakMap<ChosenLog, Replay>();

export function replayOf(chosen: ChosenLog): Replay {
  const known = replays.get(chosen) ?? replay(chosen);
  replays.set(chosen, known);
  return known;
}

/** True for a replica's new attempt at due work, which has the id of an attempt that the store has forgotten. */
const isDueAgain = ({ command: earlier }: AppliedCommand, { id, deadline }: Command, now: number): boolean =>
  id.startsWith("expire/") && earlier.deadline < now && deadline > earlier.deadline;

function replay(chosen: ChosenLog): Replay {
  const model = new PlainStore({ ...limits.store, ...limits.log });
  const outcomes = new Map<string, Set<string>>();
  const first = new Map<string, AppliedCommand>();
  const carried = new Map<string, AppliedCommand>();
  const standOf = (): SlotState => ({ revision: model.revision, stamp: model.now, compacted: model.compacted });
  const stands = [standOf()];
  for (let slot = 1; slot <= chosen.slots; slot += 1) {
    const batch = decodeBatch(chosen.at(slot) ?? violated("L1", `slot ${slot} was never chosen, but a later one was`));
    if ("type" in batch) violated("L4", `slot ${slot} cannot be read: ${batch.type}`);
    let before: number = model.revision;
    model.apply(batch, (command, outcome) => {
      const name = nameOfCommand(command.id, command.fingerprint);
      const after = model.revision;
      outcomes.set(name, (outcomes.get(name) ?? new Set()).add(canonical(outcome)));
      // A later copy gets the outcome of the first. It must not be applied again after that outcome has expired. Only a
      // temporary rejection is evaluated again on a retry (X6), and a replica may use the id of due work again (E22).
      const known = carried.get(name);
      const mayDiffer = known !== undefined && (isMomentary(known.outcome) || isDueAgain(known, command, model.now));
      const isAnew = mayDiffer && !isEqual(known.outcome, outcome);
      const earlier = isAnew ? undefined : known;
      if (earlier !== undefined && after > before)
        violated("X1", `${name} was applied at revisions ${earlier.after} and ${after}`);
      const copy = { command, outcome, slot, before, after };
      if (!first.has(name)) first.set(name, copy);
      if (earlier === undefined && !["past-deadline", "id-reused"].includes(outcome.type)) carried.set(name, copy);
      before = after;
    });
    stands.push(standOf());
  }
  return { model, outcomes, first, carried, stands };
}
