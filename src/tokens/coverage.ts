/**
 * Decides whether the rules of an API token cover a "need", which is one permission that a request requires. Pure.
 *
 * A rule allows actions, such as `keys:read`, on one name or on a prefix, in some namespaces. Both a name and a prefix
 * are treated as a "span": a range of names in sorted order. A request may need a span that no single rule covers, so
 * the rules count together. They cover the span if their own spans leave no gap in it. Upholds Z1 and Z4.
 */
import { assertNever } from "../support/assert.ts";
import { ownerOf } from "./lease-owners.ts";
import { onSpan, spanOfName, spanOfPrefix, type Need, type Span } from "./needs.ts";
import { actionsOf, coversNamespace, isPattern, type Action, type Rule } from "./rules.ts";

/** Whoever holds the rules: an API token, or root. */
export interface Holder {
  /** Root may do everything, and has no rules. */
  readonly root: boolean;
  /** The token's number, which marks its leases, sessions and idempotency keys as its own. Root has 0. */
  readonly number: number;
  /** An index of the rules is cached by the array's identity, so the array must never change. */
  readonly rules: readonly Rule[];
}

/** The span of names on which one rule allows an action. */
interface Allowed extends Span {
  readonly rule: Rule;
}

type Index = ReadonlyMap<Action, readonly Allowed[]>;

/** For each token's rules: the allowed spans of each action. Built at the first use. */
const indexes = new WeakMap<readonly Rule[], Index>();

const spanOfRule = ({ name, prefix = "" }: Rule): Span =>
  name === undefined ? spanOfPrefix(prefix) : spanOfName(name);

/** The ranges of names on which the rules allow an action, in all namespaces, sorted by their start. */
function allowedFor(rules: readonly Rule[], action: Action): readonly Allowed[] {
  const index = indexes.getOrInsertComputed(rules, () => {
    const all = rules.flatMap((rule) => actionsOf(rule).map((one) => ({ ...spanOfRule(rule), rule, action: one })));
    all.sort((a, b) => Number(a.from > b.from) - Number(a.from < b.from));
    return Map.groupBy(all, (one) => one.action);
  });
  return index.get(action) ?? [];
}

/**
 * The rules that together cover a span, or null. It walks through the allowed spans in sorted order, until it reaches
 * the end of the needed span or finds a gap.
 *
 * A client may send an empty or reversed range. That has no gap, so every token could use it. To prevent this, at least
 * its first name must be covered.
 */
function rulesForSpan(allowed: readonly Allowed[], ns: string, { from, until }: Span): readonly Rule[] | null {
  const used: Rule[] = [];
  let firstUncovered = from;
  for (const one of allowed) {
    // This span starts too late, and so do all that follow: there is a gap.
    if (one.from > firstUncovered) return null;

    const addsNothing = one.until !== null && one.until <= firstUncovered;
    if (addsNothing || !coversNamespace(one.rule.ns, ns)) continue;

    used.push(one.rule);
    if (one.until === null || (until !== null && one.until >= until)) return used;
    firstUncovered = one.until;
  }
  return null;
}

/** The allowed spans that have at least one name in common with the given span. */
const overlapping = ({ rules }: Holder, ns: string, action: Action, { from, until }: Span): readonly Allowed[] =>
  allowedFor(rules, action).filter(
    (one) =>
      coversNamespace(one.rule.ns, ns) &&
      (until === null || one.from < until) &&
      (one.until === null || from < one.until),
  );

/** True if `inner` lies wholly inside the first span. An `until` of null means that a span has no end. */
export const contains = ({ from, until }: Span, inner: Span): boolean =>
  from <= inner.from && (until === null || (inner.from < until && inner.until !== null && inner.until <= until));

/**
 * The parts of a prefix on which a token other than root may perform the action, in order. A filtered list reads only
 * these. For example, a token with rules for `a/x/` and `a/y` gets these two parts of the prefix `a/`.
 */
export function partsOfPrefix(holder: Holder, ns: string, action: Action, prefix: Span): readonly Span[] {
  // Two names or prefixes are either apart, or one contains the other. So it suffices to keep the outermost ones.
  let parts: readonly Span[] = [];
  for (const one of overlapping(holder, ns, action, prefix)) {
    if (contains(one, prefix)) return [prefix];
    if (parts.some((part) => contains(part, one))) continue;
    parts = [...parts.filter((part) => !contains(one, part)), one];
  }
  return parts;
}

/** @returns the rules that together cover the need, or null. Root and the owner of a lease need no rule. */
export function rulesFor(holder: Holder, ns: string, need: Need): readonly Rule[] | null {
  if (holder.root) return [];

  // `needs.ts` describes each type of need.
  switch (need.type) {
    case "span":
      return rulesForSpan(allowedFor(holder.rules, need.action), ns, need);
    case "part": {
      const found = overlapping(holder, ns, need.action, need);
      return found.length === 0 ? null : found.map(({ rule }) => rule);
    }
    case "somewhere": {
      const found = allowedFor(holder.rules, need.action).find(({ rule }) => coversNamespace(rule.ns, ns));
      return found === undefined ? null : [found.rule];
    }
    case "either":
      return need.needs.map((one) => rulesFor(holder, ns, one)).find((rules) => rules !== null) ?? null;
    case "own-lease":
      return holder.number !== 0 && ownerOf(need.lease) === holder.number ? [] : null;
    // These two pass here, because they are checked elsewhere. `permit.ts` checks the access to the namespace along with
    // every need (Z4). A handler checks names from stored data once it has read them.
    case "namespace":
    case "stored":
      return [];
    case "root":
      return null;
    default:
      return assertNever(need, "need");
  }
}

export const covers = (holder: Holder, ns: string, need: Need): boolean => rulesFor(holder, ns, need) !== null;

/** True for root, and for a token with any rule for the namespace. */
export const seesNamespace = ({ root, rules }: Holder, ns: string): boolean =>
  root || rules.some((rule) => coversNamespace(rule.ns, ns));

/** Only a rule with its exact name lets a token initialize a namespace, which creates objects in every region (Z4). */
export const mayInitialize = ({ root, rules }: Holder, ns: string): boolean =>
  root || rules.some((rule) => rule.ns === ns);

/**
 * A token that creates or changes another token may give it only permissions that it has itself (Z16).
 *
 * One case is easy to miss. A holder with the pattern `shop*` may not initialize `shop1`, but a rule for exactly `shop1`
 * would let the other token do so. So the holder may give that rule only if the namespace exists already.
 * @param exists true for a namespace that is initialized.
 * @returns the first of `rules` that allows more than the holder may do, or null.
 */
export function firstRuleBeyond(holder: Holder, rules: readonly Rule[], exists: (ns: string) => boolean): Rule | null {
  const isInside = (rule: Rule): boolean =>
    actionsOf(rule).every((action) => covers(holder, rule.ns, onSpan(action, spanOfRule(rule)))) &&
    (isPattern(rule.ns) || mayInitialize(holder, rule.ns) || exists(rule.ns));
  return rules.find((rule) => !isInside(rule)) ?? null;
}
