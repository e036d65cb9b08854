/**
 * Refuses a restore that needs a choice of the operator, before it changes the first namespace (SPEC Y24, Y26, Y27). One
 * message names all namespaces and flags, so that the next command works.
 */
import { startsJobs } from "../../backup/pausing.ts";
import { CommandError } from "../../program/errors.ts";
import { systemNamespace } from "../../support/names/system-namespace.ts";
import { asDamaged } from "./choose.ts";
import { commandAfterLoss, commandFor, commandForCopy, namesNamespace, type Order } from "./order.ts";
import { candidatesOf, type Selected } from "./rivals.ts";
import type { Relation } from "./target.ts";

/** The restore of one namespace. */
export interface Step {
  readonly target: string;
  readonly selected: Selected;
  readonly relation: Relation;
}

const isRenamed = ({ target, selected }: Step): boolean => selected.backup.manifest.namespace !== target;

/** One paragraph of the message. None if it concerns no namespace. */
const about = (steps: readonly Step[], text: string, details: readonly string[] = []): readonly string[] =>
  steps.length === 0 ? [] : [[`- ${steps.map(({ target }) => target).join(", ")}: ${text}`, ...details].join("\n    ")];

/** @throws {CommandError} */
export async function requireConsent(order: Order, url: string, steps: readonly Step[]): Promise<void> {
  const nothing = `nothing was restored at ${url}`;
  const related = (...relations: readonly Relation[]) => steps.filter(({ relation }) => relations.includes(relation));
  if (related("lost").length > 0) {
    const cause = about(
      related("lost"),
      "the majority is lost. A surviving region may have newer data than the backup",
    );
    const advice = `A recovery saves that data, and shows its plan before it acts:${commandFor(order, "recover", [])}`;
    throw new CommandError([nothing, ...cause, advice].join("\n"));
  }

  const afterLoss = steps.filter(({ selected }) => selected.type === "after-loss");
  const mixed = steps.filter(({ selected }) => selected.type === "mixed");
  const foreign = order.otherHistory ? [] : related("other");
  const unchecked = order.replace && !order.otherHistory ? related("forbidden") : [];
  const copies = order.jobs === undefined ? await copiesWithJobs(steps) : [];
  if (afterLoss.length + mixed.length + foreign.length + unchecked.length + copies.length === 0) return;

  // If the latest backup is not of the present data, two histories are lost, and either may be the real one.
  const lostTwice = afterLoss.filter((step) => step.relation !== "own" && !isRenamed(step));
  const candidates = (some: readonly Step[]) =>
    some.flatMap(({ selected, relation }) => candidatesOf(selected, relation === "own"));
  const paragraphs = [
    ...about(
      afterLoss,
      "the latest backup may be from after a loss of data, or from another deployment, because an older one has " +
        "another history. --backup before-loss takes the older one, and --backup latest or --backup NAME any other",
      candidates(afterLoss),
    ),
    ...about(lostTwice, "the latest backup is not from the present data either, so it may be the one that you need"),
    ...about(
      mixed,
      "the backups are from several deployments, or from several losses of data. " +
        "Restore each of these namespaces alone: give --backup NAMESPACE/NAME, without --all",
      candidates(mixed),
    ),
    ...about(
      foreign,
      order.backup.type === "before-loss"
        ? "its present data has another history than the backup, as is usual after a loss. If the URL is right, add --other-history"
        : "the backup is from another deployment or namespace, or from before all regions lost their storage. " +
            "Check the directory and the URL. --other-history accepts it, and its decisions then stay for ever",
    ),
    ...about(
      unchecked,
      "without operator:backup, the API token cannot check that the backup is from this deployment. If it is, add --other-history",
    ),
    ...about(order.replace ? [] : related("other", "derived"), "it has data. --replace saves it, and then drops it"),
    ...about(
      order.replace && !order.noCopy ? related("unknown", "forbidden") : [],
      "it cannot be read, and so cannot be saved. --no-copy replaces it unsaved",
    ),
    ...about(
      copies,
      "the backup has schedules or pushed queues. Add --jobs pause, which repeats nothing and says how to resume them. " +
        "With --jobs run, jobs that waited at the time of the backup run again, even if they have run since",
    ),
  ];
  const hasRest = mixed.length === 0 || (order.isAll && mixed.length < steps.length);
  const mayBeLoss = hasRest && lostTwice.length === 0 && order.backup.type !== "latest" && !steps.some(isRenamed);
  const first = mixed.length === 0 ? "" : `First restore ${mixed.map(({ target }) => target).join(", ")}. `;
  const advice = [
    ...(order.isAll ? [] : adviceForCopy(order, foreign[0])),
    ...(mayBeLoss ? [first + adviceAfterLoss(order)] : []),
  ];
  throw new CommandError([nothing, ...paragraphs, ...advice].join("\n"));
}

/** For a target that has data, which the operator may want to keep. */
export function adviceForCopy(order: Order, step: Step | undefined): readonly string[] {
  if (step === undefined || step.target === systemNamespace || order.backup.type === "before-loss") return [];
  const command = commandForCopy(order, step.selected.backup.place);
  return [`To keep the present data of ${step.target}, restore the backup into another namespace:${command}`];
}

export function adviceAfterLoss(order: Order): string {
  const withTokens = order.into === systemNamespace || !(order.noTokens || namesNamespace(order));
  const what = withTokens ? "what was lost, API tokens included" : "what was lost";
  const jobs = order.jobs === "run" ? ". Jobs that waited at the time of the backup run again" : ". It pauses the jobs";
  return `If all regions have lost their storage, this brings back ${what}${jobs}:${commandAfterLoss(order)}`;
}

/** Y27: a restore in place continues the original, so it never asks. */
async function copiesWithJobs(steps: readonly Step[]): Promise<readonly Step[]> {
  const copies: Step[] = [];
  for (const step of steps) {
    const { archive, place, manifest } = step.selected.backup;
    const isCopy = isRenamed(step) || step.relation !== "own";
    if (isCopy && (await startsJobs(archive, place, manifest).catch(asDamaged(place)))) copies.push(step);
  }
  return copies;
}
