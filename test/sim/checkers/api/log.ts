/** Views of the chosen log for the API checkers: by mark, by keys at a revision, and by time. */
import type { Entry } from "../../../../src/store/shared/entry.ts";
import type { ApiCall } from "../../actors/api/driver.ts";
import type { ChosenLog } from "../chosen-log.ts";
import { replayOf, type Replay } from "../replay.ts";

const decoder = new TextDecoder();
const marks = /#[a-z]+\d+\.\d+#/g;

const marksIn = ({ value }: Entry): ReadonlySet<string> => new Set(decoder.decode(value).match(marks) ?? []);

/** The revisions that wrote each mark. Commands that keep or renew a value do not count. */
export function revisionsByMark({ model }: Replay): ReadonlyMap<string, readonly number[]> {
  const found = new Map<string, number[]>();
  for (const [revision, changes] of model.changes.entries()) {
    const written = new Set<string>();
    for (const { entry, previous } of changes) {
      if (entry === null) continue;
      // The store rewrites the keys of a suspect lease, and queue entries that are confirmed.
      const before = previous !== null && entry.lease !== null ? marksIn(previous) : new Set();
      for (const mark of marksIn(entry)) if (!before.has(mark)) written.add(mark);
    }
    for (const mark of written) found.set(mark, [...(found.get(mark) ?? []), revision]);
  }
  return found;
}

/** A client's keys under a prefix, with their values as text, at a revision. */
export function userKeysAt(
  { model }: Replay,
  revision: number,
  prefix: string,
): readonly { readonly key: string; readonly value: string; readonly modRevision: number }[] | null {
  const keys = model.past[revision];
  if (keys === undefined) return null;
  return [...keys.values()]
    .filter(({ key }) => key.startsWith(`k${prefix}`))
    .map(({ key, value, modRevision }) => ({ key: key.slice(1), value: decoder.decode(value), modRevision }))
    .toSorted((a, b) => (a.key < b.key ? -1 : 1));
}

interface Moment {
  readonly revision: number;
  readonly votedAt: number;
  readonly chosenAt: number;
}

const moments = new WeakMap<ChosenLog, readonly Moment[]>();

function momentsOf(chosen: ChosenLog): readonly Moment[] {
  const known = moments.get(chosen);
  if (known !== undefined) return known;
  const all = replayOf(chosen).stands.map(({ revision }, slot): Moment => {
    if (slot === 0) return { revision, votedAt: 0, chosenAt: 0 };
    return { revision, votedAt: chosen.votedAt(slot), chosenAt: chosen.chosenAt(slot) };
  });
  moments.set(chosen, all);
  return all;
}

/**
 * The revisions that a linearizable read may return (R1): from the last one chosen before the request to the last one
 * with a vote before the response.
 */
export function presentOf(
  chosen: ChosenLog,
  { calledAt, returnedAt }: Pick<ApiCall, "calledAt" | "returnedAt">,
): readonly number[] {
  const all = momentsOf(chosen);
  const first = all.findLast(({ chosenAt }) => chosenAt < calledAt)?.revision ?? 0;
  const last = all.findLast(({ votedAt }) => votedAt <= (returnedAt ?? Infinity))?.revision ?? first;
  return Array.from({ length: Math.max(0, last - first) + 1 }, (_, i) => first + i);
}
