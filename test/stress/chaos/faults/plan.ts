/**
 * Draws the schedule of faults before the run. The same seed, duration and disks give the same plan. The affected
 * region can still differ, because the current leader depends on timing.
 */
import { integerBetween, type Random } from "../../../../src/support/random.ts";

/** The leader, or the named region if no leader is known. */
export interface Target {
  readonly leader: boolean;
  readonly region: string;
}

export type RegionFault =
  /** SIGKILL, and a start on the same data. */
  | { readonly kind: "kill"; readonly target: Target }
  /** SIGTERM, and a start once it has ended. */
  | { readonly kind: "clean restart"; readonly target: Target }
  /** SIGSTOP, then SIGCONT. */
  | { readonly kind: "pause"; readonly target: Target }
  | { readonly kind: "long absence"; readonly target: Target }
  | { readonly kind: "disk full"; readonly target: Target; readonly killed: boolean }
  /** All but one killed or paused. */
  | { readonly kind: "majority killed"; readonly spared: Target }
  | { readonly kind: "majority paused"; readonly spared: Target }
  | { readonly kind: "all killed" }
  /** Deletes the region's storage and replaces its acceptor. The first gateway that tries is killed after `holdMs`. */
  | { readonly kind: "lost storage"; readonly target: Target; readonly driver: string };

export type LinkFault =
  | { readonly kind: "one-way cut"; readonly from: string; readonly to: string }
  | { readonly kind: "two-way cut"; readonly from: string; readonly to: string }
  /** Cuts a region's outgoing links (`mute`), incoming links (`deaf`), or both. */
  | { readonly kind: "isolation"; readonly target: Target; readonly mute: boolean; readonly deaf: boolean }
  | { readonly kind: "delay"; readonly from: string; readonly to: string; readonly delayMs: number }
  | { readonly kind: "delay everywhere"; readonly delayMs: number };

export interface Step<Fault> {
  /** The pause before the fault. */
  readonly afterMs: number;
  readonly fault: Fault;
  readonly holdMs: number;
}

/** Two sequences of faults that run concurrently. */
export interface Plan {
  readonly regions: readonly Step<RegionFault>[];
  readonly links: readonly Step<LinkFault>[];
}

export interface Frame {
  readonly names: readonly string[];
  readonly totalMs: number;
  readonly disks: boolean;
}

type DrawnKind = Exclude<RegionFault["kind"], "lost storage">;

const regionKinds: readonly DrawnKind[] = [
  "kill",
  "kill",
  "pause",
  "pause",
  "clean restart",
  "disk full",
  "long absence",
  "majority killed",
  "majority paused",
  "all killed",
];
const linkKinds: readonly LinkFault["kind"][] = [
  "one-way cut",
  "one-way cut",
  "two-way cut",
  "isolation",
  "isolation",
  "delay",
  "delay everywhere",
];

export function drawPlan(random: Random, frame: Frame): Plan {
  const kinds = regionKinds.filter((kind) => frame.disks || kind !== "disk full");
  return {
    regions: fill(random, frame, kinds, (kind) => regionFault(random, frame, kind)),
    links: fill(random, frame, linkKinds, (kind) => linkFault(random, frame, kind)),
  };
}

/** The planned time from one loss of storage to the next, in ms. A short run has one in its middle. */
const lossEveryMs = 30_000;

/** Adds losses of storage between the faults of regions. Faults of links go on meanwhile. */
export function withLostStorage(random: Random, { names, totalMs }: Frame, { regions, links }: Plan): Plan {
  const steps: Step<RegionFault>[] = [];
  let [at, dueAt] = [0, Math.min(lossEveryMs, totalMs) / 2];
  for (const step of regions) {
    // The loss comes before a fault that would end after it is due.
    at += step.afterMs + step.holdMs;
    if (at >= dueAt) {
      const fault = {
        kind: "lost storage",
        target: drawTarget(random, names),
        driver: drawTarget(random, names).region,
      } as const;
      steps.push({ afterMs: 300, fault, holdMs: integerBetween(random, 0, 800) });
      // A replacement under faults takes a few seconds itself.
      [at, dueAt] = [at + 4_000, dueAt + lossEveryMs];
    }
    steps.push(step);
  }
  return { regions: steps, links };
}

/** Uses each kind once before repeating any, so that short runs are varied too. */
function fill<Kind extends string, Fault>(
  random: Random,
  { totalMs }: Frame,
  kinds: readonly Kind[],
  draw: (kind: Kind) => Fault,
): readonly Step<Fault>[] {
  const steps: Step<Fault>[] = [];
  let deck: Kind[] = [];
  for (let at = 0; at < totalMs;) {
    if (deck.length === 0) deck = shuffled(random, kinds);
    const kind = deck.pop();
    if (kind === undefined) break;
    const step = {
      afterMs: integerBetween(random, 300, 2_500),
      fault: draw(kind),
      holdMs: holding(random, kind, totalMs),
    };
    steps.push(step);
    at += step.afterMs + step.holdMs;
  }
  return steps;
}

/** The shortest and longest duration in ms, for kinds that differ from the default. */
const holds: Readonly<Record<string, readonly [number, number]>> = {
  kill: [0, 3_000],
  "clean restart": [0, 500],
  pause: [200, 8_000],
  "long absence": [8_000, 25_000],
  "disk full": [3_000, 8_000],
  "all killed": [0, 1_500],
};
const defaultHold: readonly [number, number] = [500, 6_000];

/** No single fault fills more than this part of a run. */
const largestShare = 0.12;

function holding(random: Random, kind: string, totalMs: number): number {
  const [shortest, longest] = holds[kind] ?? defaultHold;
  const limit = Math.round(totalMs * largestShare);
  return integerBetween(random, Math.min(shortest, limit), Math.min(longest, limit));
}

function regionFault(random: Random, { names }: Frame, kind: DrawnKind): RegionFault {
  const target = drawTarget(random, names);
  switch (kind) {
    case "kill":
    case "clean restart":
    case "pause":
    case "long absence":
      return { kind, target };
    case "disk full":
      return { kind, target, killed: random.next() < 0.5 };
    case "majority killed":
    case "majority paused":
      return { kind, spared: target };
    case "all killed":
      return { kind };
  }
}

function linkFault(random: Random, { names }: Frame, kind: LinkFault["kind"]): LinkFault {
  const [from = "", to = ""] = shuffled(random, names);
  switch (kind) {
    case "one-way cut":
    case "two-way cut":
      return { kind, from, to };
    case "isolation": {
      const way = integerBetween(random, 0, 2);
      return { kind, target: drawTarget(random, names), mute: way !== 0, deaf: way !== 1 };
    }
    case "delay":
      return { kind, from, to, delayMs: integerBetween(random, 20, 600) };
    case "delay everywhere":
      return { kind, delayMs: integerBetween(random, 10, 120) };
  }
}

const drawTarget = (random: Random, names: readonly string[]): Target => ({
  leader: random.next() < 0.4,
  region: names[integerBetween(random, 0, names.length - 1)] ?? "",
});

function shuffled<Item>(random: Random, items: readonly Item[]): Item[] {
  const rest = [...items];
  return items.flatMap(() => rest.splice(integerBetween(random, 0, rest.length - 1), 1));
}
