/** Lists the checks of all nodes and instances, a page at a time, for clients and for the Checkers. */
import type { ByteString, RegionName } from "../../support/brand.ts";
import type { Entry } from "../../store/shared/entry.ts";
import { prefixRange, type KeyRange } from "../../store/shared/transaction.ts";
import { unlessExceeded, type RegistryReads } from "../bounded-reads.ts";
import { needsChecker } from "../health.ts";
import * as keys from "../keys.ts";
import type { CheckStatus, CheckView, InstanceView, LocatedCheck, NodeName } from "../model.ts";
import { basisOf, Reader, type LookupBasis } from "../reader.ts";

export interface ChecksWanted {
  readonly status: CheckStatus | null;
  readonly region: RegionName | null;
  /** Only checks that the Checker, the object that runs health checks, must run or watch (`needsChecker`). */
  readonly activeOnly: boolean;
  readonly limit: number;
  readonly after: ByteString | null;
}

/** `next` is the `after` of the next page, or null on the last page. */
export type ChecksFound = LookupBasis & { readonly checks: readonly LocatedCheck[]; readonly next: ByteString | null };

/**
 * Lists a page of checks: first those of nodes, then those of instances. The last instance of a page may exceed `limit`
 * with its checks, and a page may be empty. The lookup is refused only if one instance or node alone exceeds the limits
 * of a lookup, and never with `activeOnly` (SPEC L11).
 */
export function findChecks(reads: RegistryReads, wanted: ChecksWanted): ChecksFound {
  const basis = basisOf(reads, [keys.allServices, keys.allNodeChecks, keys.allNodeStates]);
  const reader = new Reader(reads);
  const checks: LocatedCheck[] = [];
  let previousKey: ByteString | null = null;

  for (const { key, read } of eachGroup(reader, wanted)) {
    const mayRefuseLookup: boolean = previousKey === null && !wanted.activeOnly;
    const group: readonly LocatedCheck[] | null = mayRefuseLookup ? read() : unlessExceeded(read);
    // A limit of the lookup is reached, so the next page begins with this group. If it is already the first of this
    // page, it is skipped, so that it does not keep the Checkers from listing all other checks.
    if (group === null) return { checks, next: previousKey ?? key, ...basis };

    checks.push(...group.filter((check) => isWanted(check, wanted)));
    if (checks.length >= wanted.limit || reader.scanner.hasReadEnough) return { checks, next: key, ...basis };
    previousKey = key;
  }
  return { checks, next: null, ...basis };
}

const isWanted = ({ view, region }: LocatedCheck, wanted: ChecksWanted): boolean =>
  (wanted.status === null || view.status === wanted.status) &&
  (wanted.region === null || region === wanted.region) &&
  (!wanted.activeOnly || needsChecker(view.definition));

/**
 * The checks under one key: a node's check, all checks of an instance, or none. A page ends only between groups, and
 * `key` is then its cursor. With `limit` 5, two instances of 3 checks each make one page of 6.
 */
interface CheckGroup {
  readonly key: ByteString;
  readonly read: () => readonly LocatedCheck[];
}

/** A key without checks, such as a deleted one, makes an empty group. So a page can end within a long run of them. */
const noChecks = (): readonly LocatedCheck[] => [];

const rangeAfter = (range: KeyRange, after: ByteString | null): KeyRange =>
  after === null || after < range.key ? range : { ...range, key: keys.after(after) };

/** Reads one instance at a time, so that a page can end within a service. */
function* eachGroup(reader: Reader, { after, activeOnly }: ChecksWanted): Generator<CheckGroup, void> {
  for (const { key, entry } of reader.scanner.walk(rangeAfter(keys.allNodeChecks, after))) {
    yield { key, read: entry === null ? noChecks : () => nodeCheckAt(reader, key) };
  }

  // Each pass finds the next service by its first key, and then walks only over the keys of its instances.
  for (let from = after; ;) {
    const firstKey = yield* skipDeletedKeys(reader, rangeAfter(keys.allServices, from));
    if (firstKey === null) return;

    const service = keys.serviceKeyOf(firstKey)?.ref.service;
    let hasYielded = false;
    if (service !== undefined) {
      const instances = prefixRange(keys.instancesPrefix(service));
      const unlisted = firstKey > instances.key ? { ...instances, key: firstKey } : instances;
      for (const { key, entry } of reader.scanner.walk(unlisted)) {
        hasYielded = true;
        yield { key, read: entry === null ? noChecks : () => instanceChecksIn(reader, entry, activeOnly) };
      }
    }

    // A page may also end at a key that belongs to no service, or at a state that has outlived its instance.
    if (!hasYielded) yield { key: firstKey, read: noChecks };
    from = service === undefined ? firstKey : keys.endOfService(service);
  }
}

/** Yields empty groups for the deleted keys at the start of a range. @returns the first key that exists, or null. */
function* skipDeletedKeys(reader: Reader, range: KeyRange): Generator<CheckGroup, ByteString | null> {
  for (const { key, entry } of reader.scanner.walk(range, 1)) {
    if (entry !== null) return key;
    yield { key, read: noChecks };
  }
  return null;
}

function nodeCheckAt(reader: Reader, key: ByteString): readonly LocatedCheck[] {
  const names = keys.nodeCheckOf(key);
  if (names === null) return [];
  const { view, checks } = reader.node(names.node);
  const matching = checks.filter(({ definition }) => definition.check === names.check);
  return matching.map((check) => checkOfNode(view?.name ?? names.node, check));
}

function instanceChecksIn(reader: Reader, entry: Entry, activeOnly: boolean): readonly LocatedCheck[] {
  const stored = reader.decoder.fromEntry(entry, ({ checks }) => !activeOnly || checks.some(needsChecker));
  if (stored === null) return [];
  const instance = reader.withHealth(stored);
  return instance.states.map((check) => checkOfInstance(instance, check));
}

export const checkOfNode = (node: NodeName, view: CheckView): LocatedCheck => ({
  node,
  service: null,
  instance: null,
  region: null,
  tags: [],
  view,
});

export const checkOfInstance = (
  { node, service, instance, region, tags }: InstanceView,
  view: CheckView,
): LocatedCheck => ({
  node,
  service,
  instance,
  region,
  tags,
  view,
});
