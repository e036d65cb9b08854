/**
 * Turns all instances of a service into the answer to one lookup: filters them, chooses a region if the lookup has a
 * failover list, orders them, and cuts out a page. Pure.
 *
 * Equal lookups must get equal answers from every replica. So a random order depends only on the lookup's seed.
 *
 * An instance is "suspect" if its lease has run out together with most others of its region (SPEC H1). It may be dead
 * or only cut off, so it is still listed, but other instances are preferred.
 */
import { limits } from "../support/limits.ts";
import { onceForEach } from "../support/memory/once-for-each.ts";
import { seededRandom } from "../support/random.ts";
import { weightInUse } from "../support/weights.ts";
import { matchesHealth } from "./health.ts";
import type { InstanceView, Lookup, NodeView } from "./model.ts";

export interface Selected {
  readonly instances: readonly InstanceView[];
  /** Further instances were left out because of the limit or the size of the answer. */
  readonly more: boolean;
}

/** @param all the instances in the order of their names. */
export function select(all: readonly InstanceView[], lookup: Lookup): Selected {
  const matching = all.filter((instance) => matches(instance, lookup));
  const candidates = afterFailover(matching, lookup);
  const sorted = orderedWithSuspectsLast(candidates, lookup.order);
  return pageOf(sorted, lookup);
}

const lowerCased = (tags: readonly string[]): readonly string[] => tags.map((tag) => tag.toLowerCase());

function matches(instance: InstanceView, { health, tags, notTags, meta, regions }: Lookup): boolean {
  if (!matchesHealth(instance.status, health)) return false;
  if (regions.length > 0 && !regions.includes(instance.region)) return false;
  if (!Object.entries(meta).every(([name, text]) => Object.hasOwn(instance.meta, name) && instance.meta[name] === text))
    return false;

  if (tags.length === 0 && notTags.length === 0) return true;
  const ownTags = lowerCased(instance.tags);
  return (
    lowerCased(tags).every((tag) => ownTags.includes(tag)) && !lowerCased(notTags).some((tag) => ownTags.includes(tag))
  );
}

/** A failover list names regions in the order of preference. Keeps the first whose instances can take traffic. */
function afterFailover(found: readonly InstanceView[], { failover }: Lookup): readonly InstanceView[] {
  if (failover.length === 0) return found;
  const usable = forTraffic(found.filter(({ region }) => failover.includes(region)));
  const region = failover.find((one) => usable.some((instance) => instance.region === one));
  return usable.filter((instance) => instance.region === region);
}

/** Leaves out the instances that are suspect or have the weight 0, unless no other remains (SPEC S4). */
function forTraffic(found: readonly InstanceView[]): readonly InstanceView[] {
  // A critical instance always has the weight 0. It still stays, because the lookup has asked for such instances.
  const wanted = found.filter((one) => !one.suspect && (one.status === "critical" || weightInUse(one) > 0));
  return wanted.length > 0 ? wanted : found;
}

/** Clients use the first instances, so suspect ones come last. The order by name stays, for its cursor's sake. */
function orderedWithSuspectsLast(found: readonly InstanceView[], order: Lookup["order"]): readonly InstanceView[] {
  if (order.type === "name") return found;
  const trusted = found.filter(({ suspect }) => !suspect);
  const suspects = found.filter(({ suspect }) => suspect);
  return [...ordered(trusted, order), ...ordered(suspects, order)];
}

function ordered(found: readonly InstanceView[], order: Lookup["order"]): readonly InstanceView[] {
  switch (order.type) {
    case "name":
      return found;
    case "near": {
      // `order.regions` has the nearest region first. The sort is stable, so each region keeps its shuffled order.
      const shuffled = order.seed === undefined ? found : byWeight(found, order.seed);
      const distanceRank = ({ region }: InstanceView): number => {
        const rank = order.regions.indexOf(region);
        return rank < 0 ? order.regions.length : rank;
      };
      return shuffled.toSorted((a, b) => distanceRank(a) - distanceRank(b));
    }
    case "weighted":
      return byWeight(found, order.seed);
    case "round-robin": {
      const turn = found.length === 0 ? 0 : order.seed % found.length;
      return [...found.slice(turn), ...found.slice(0, turn)];
    }
  }
}

/**
 * Weighted random order without replacement (Efraimidis and Spirakis 2006): an instance comes first with the
 * probability of its share of all weights. Instances with weight 0 come last, in random order.
 */
function byWeight(found: readonly InstanceView[], seed: number): readonly InstanceView[] {
  const random = seededRandom(seed);
  return found
    .map((instance) => {
      const weight = weightInUse(instance);
      const draw = -Math.log(1 - random.next());
      return { instance, hasNoWeight: weight === 0, sortKey: weight === 0 ? draw : draw / weight };
    })
    .toSorted((a, b) => Number(a.hasNoWeight) - Number(b.hasNoWeight) || a.sortKey - b.sortKey)
    .map(({ instance }) => instance);
}

/** The instances after the cursor, as many as the limit and the size of an answer allow, but at least one. */
function pageOf(found: readonly InstanceView[], { order, after, limit }: Lookup): Selected {
  // Only the order by name has further pages.
  const from = after === null || order.type !== "name" ? 0 : found.findIndex((one) => isAfter(one, after));
  const remaining = from < 0 ? [] : found.slice(from);

  const instances: InstanceView[] = [];
  let bytes = 0;
  for (const instance of remaining) {
    bytes += sizeOf(instance);
    const isFull = instances.length === limit || (instances.length > 0 && bytes > limits.services.lookupBytes);
    if (isFull) return { instances, more: true };
    instances.push(instance);
  }
  return { instances, more: false };
}

/** The JSON size of each view. It is remembered because lookups return the same cached objects many times. */
export const sizeOf = onceForEach((view: InstanceView | NodeView): number => JSON.stringify(view).length);

function isAfter({ node, instance }: InstanceView, after: NonNullable<Lookup["after"]>): boolean {
  const [ownNode, cursorNode] = [node.toLowerCase(), after.node.toLowerCase()];
  return ownNode > cursorNode || (ownNode === cursorNode && instance > after.instance);
}
