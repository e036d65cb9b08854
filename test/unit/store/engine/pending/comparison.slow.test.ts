/** A store with pending rows gets the same random batches as one that writes directly. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { recordKey } from "../../../../../src/store/jobs/storage/keys.ts";
import type { JobCommand } from "../../../../../src/store/jobs/commands.ts";
import type { Operation, Outcome } from "../../../../../src/store/shared/command.ts";
import type { StoreLimits } from "../../../../../src/store/shared/store-limits.ts";
import { Store } from "../../../../../src/store/store.ts";
import { instant, leaseId } from "../../../../../src/support/brand.ts";
import { utf8 } from "../../../../../src/support/bytes.ts";
import {
  Driver,
  enqueue,
  expire,
  grant,
  key,
  loadFrom,
  put,
  remove,
  renew,
  revoke,
  smallLimits,
  txn,
} from "../../../../support/store/driver.ts";
import { beat, done, failed, newJob, released } from "../../../../support/store/job-driver.ts";
import { Flows, queue, workflow } from "../../../../support/store/workflow-driver.ts";
import { backUp, commandsOf, restoring } from "../../restore/driver.ts";

/** SQLite and JavaScript sort the last two differently. */
const names = ["a", "ab", 'é"', "\uff5e", "😀"] as const;

/** The store that writes directly. It passes each batch on to the other one. */
class Pair extends Flows {
  other: Driver;
  readonly rows = { direct: 0, pending: 0 };
  readonly attempts: { readonly job: string; readonly token: number }[] = [];

  constructor(limits: Partial<StoreLimits>) {
    super({ limits: { ...limits, pendingCommandCharacters: 0 } });
    this.other = new Driver({ limits });
  }

  override applyText(text: string): readonly Outcome[] {
    let outcomes: readonly Outcome[] = [];
    this.rows.direct += this.rowsWritten(() => (outcomes = super.applyText(text)));
    this.rows.pending += this.other.rowsWritten(() => {
      expect(this.other.applyText(text)).toEqual(outcomes);
      expect(frequentReads(this.other.store, this.now)).toBe(frequentReads(this.store, this.now));
    });
    for (const outcome of outcomes) {
      if (outcome.type !== "jobs" || outcome.answer.type !== "claimed") continue;
      for (const job of outcome.answer.jobs) this.attempts.push({ job, token: outcome.answer.token });
    }
    return outcomes;
  }
}

const frequentReads = (store: Store, now: number): string =>
  JSON.stringify([
    names.map((name) => [
      store.lease(leaseId(name)),
      store.leaseKeys(leaseId(name), 2),
      store.rateLimits.get(name, now),
    ]),
    store.dueLeases(instant(now + 100_000), 5),
    store.nextCheckpoint(now, Infinity),
    store.claimable(queue, now),
    store.dueTimers("queueTimers", Infinity, 3),
    store.list({ prefix: recordKey(queue, ""), limit: 2, maxBytes: 100_000 }),
  ]);

/** A digest flushes. So it is taken from a second store, and its writes are undone. */
function digestAfterRestart({ sql, options }: Driver): string {
  sql.all("BEGIN");
  const digest = new Store(sql, options).digest();
  sql.all("ROLLBACK");
  return digest;
}

async function play(seed: number, limits: Partial<StoreLimits>, steps: number): Promise<Pair["rows"]> {
  const numbers = await fc.sample(fc.noBias(fc.nat()), { seed, numRuns: 40 * steps });
  const below = (bound: number): number => (numbers.pop() ?? 0) % bound;
  const pick = <Item>(first: Item, ...rest: readonly Item[]): Item => rest[below(rest.length + 1)] ?? first;
  const name = (): string => pick<string>(...names);
  const jobs = (command: JobCommand): Operation => ({ type: "jobs", command });
  const pair = new Pair(limits).define({ first: { queue }, second: { queue, after: ["first"] } });
  const add = (length: number): Operation =>
    jobs({
      type: "add",
      queue,
      jobs: Array.from({ length }, () => newJob({ group: pick("", "", "g"), delayMs: pick(0, 0, 300) })),
    });
  const report = (): Operation => {
    const reports = pair.attempts
      .splice(0, 8)
      .filter(({ job }, at, all) => at === all.findLastIndex((one) => one.job === job))
      .map((one) => ({ ...one, queue, update: pick(done(), done(), failed(), released, beat) }));
    return reports.length === 0 ? add(1) : jobs({ type: "report", reports });
  };
  const operation = (): Operation =>
    pick<() => Operation>(
      () => add(pick(1, 1, 1, 2, 30)),
      () => jobs({ type: "claim", queue, max: pick(1, 1, 16), worker: "w", leaseGroup: pick(null, "weur") }),
      report,
      report,
      () => jobs({ type: "queue", command: { type: "tend" } }),
      () => jobs({ type: "run", command: { type: "start", workflow, input: "1", key: null, group: "", priority: 5 } }),
      () => put(name(), "v", { lease: name(), ...pick<object>({}, { within: ["a"] }, { group: "weur" }) }),
      () => remove(name()),
      () => {
        const ttl = { ms: pick(30, 1000), ownedLike: leaseId(String(2n ** 62n)) };
        const write = { type: "put", key: key(name()), value: utf8("v"), lease: null, ttl, previous: false } as const;
        return txn({ compares: [], success: [write], failure: [] });
      },
      () =>
        txn({
          compares: [],
          success: [{ type: "delete", range: { key: key("a"), end: key("b") }, previous: true }],
          failure: [],
        }),
      () => enqueue(name(), name()),
      () => pick<(id: string) => Operation>(grant, revoke)(name()),
      () => renew(name()),
      () => ({ type: "take-permits", name: name(), limit: 2, perMs: 900, cost: 1, extra: 0, holdMs: 0 }),
      () => ({ type: "refund-permits", name: name(), count: 1 }),
      () => {
        const [due] = pair.store.dueLeases(instant(pair.now), 1);
        return due === undefined ? renew(name()) : expire(due.id, due.renewal);
      },
    )();
  const batch = (): void => {
    pair.now += below(40) === 0 ? 70_000 : below(60);
    pair.apply(...Array.from({ length: pick(1, 1, 1, 4) }, () => pair.command(operation())));
  };
  const rare: readonly (() => void)[] = [
    () => (pair.other = loadFrom(pair.other)),
    () => {
      const expected = pair.store.digest();
      expect(loadFrom(pair.other, (page) => page === 0 && batch()).store.digest()).toBe(expected);
    },
    () => {
      pair.other.store.beginLoad();
      pair.other.reopen();
    },
    () => {
      const backup = backUp(pair.other);
      expect(backup.pages.flat()).toEqual(backUp(pair).pages.flat());
      for (const command of commandsOf(backup)) {
        batch();
        expect(pair.one(restoring(command))).toMatchObject({ result: "ok" });
      }
    },
    () => {
      const ranges = pair.store.rangesAfter([], 16);
      expect(pair.other.store.pageDigest(ranges, 16)).toEqual(pair.store.pageDigest(ranges, 16));
    },
  ];
  for (let step = 1; step <= steps; step += 1) {
    batch();
    if (below(6) === 0) pair.other.reopen();
    if (below(8) === 0) expect(digestAfterRestart(pair.other), `step ${step}`).toBe(digestAfterRestart(pair));
    if (step % 30 === 0) rare[(seed + step / 30) % rare.length]?.();
  }
  expect(pair.other.store.digest()).toBe(pair.store.digest());
  return pair.rows;
}

async function compare(seed: number, steps: number): Promise<void> {
  const { direct, pending } = await play(seed, { endedJobs: 5 }, steps);
  expect(pending / direct).toBeLessThan(0.85);
  // The rows of batches are cleared after a few slots.
  await play(seed, { ...smallLimits, snapshotPageRows: 50, snapshotPageBytes: 10_000 }, steps);
}

it("[L28] [L29] gives the same results with fewer rows, across restarts, snapshots and backups", () => compare(0, 150));

it.for([1, 2, 3, 4, 5, 6, 7, 8])("[L28] [L29] gives the same results with seed %i", (seed) => compare(seed, 400));
