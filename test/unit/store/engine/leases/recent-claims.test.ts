/** The leases of claims that share a row behave like those in the table. */
import { describe, expect, it } from "vitest";
import { PendingRows } from "../../../../../src/store/engine/pending/pending-rows.ts";
import { leaseOfClaim } from "../../../../../src/store/jobs/storage/keys.ts";
import { instant, revision } from "../../../../../src/support/brand.ts";
import { expire, startTime } from "../../../../support/store/driver.ts";
import { beat, done, Jobs } from "../../../../support/store/job-driver.ts";
import { copyOf } from "../../jobs/stored.ts";

/** One batch with this many claims. The first has the token 3. */
function claimed(claims: number) {
  const jobs = new Jobs();
  const names = jobs.add(...Array.from({ length: claims }, () => ({})));
  const command = { type: "claim", queue: jobs.queue, max: 1, worker: null, leaseGroup: "g" } as const;
  jobs.apply(...names.map(() => jobs.command({ type: "jobs", command })));
  return { jobs, names };
}

const inTable = ({ sql }: Jobs): number => new PendingRows(sql, true).all("SELECT id FROM leases").length;
const leaseOf = (token: number) => leaseOfClaim("encode", revision(token));
const late = startTime + 60_000;

it("[J27] from 2 to 256 claims share a row", () => {
  expect([1, 2, 256, 257].map((claims) => inTable(claimed(claims).jobs))).toEqual([1, 0, 0, 257]);
});

const searches: Readonly<Record<string, (jobs: Jobs) => unknown>> = {
  "the next due time": ({ store }) => store.nextDue(),
  "the next checkpoint": ({ store }) => store.nextCheckpoint(0, 0),
  "the due leases": ({ store }) => store.dueLeases(instant(late), 9),
  "the list": ({ store }) => store.leases("", 9),
  "the digest": ({ store }) => store.digest(),
  "the ranges of a page": ({ store }) => store.rangesAfter([], 2),
  "the digest of a page": ({ store }) => store.pageDigest(claimed(1).jobs.store.rangesAfter([], 99), 99).digest,
  "a snapshot": (jobs) => copyOf(jobs).store.leases("", 9),
  "the guard of a lease group": (jobs) => {
    jobs.now = late;
    return jobs.one(expire(leaseOf(3), 2, { atLeast: 2, percent: 50, holdTtls: 2 }));
  },
};

describe.for([false, true])("after a restart: %s", (restarts) => {
  it.for(Object.entries(searches))("[L3] %s does not depend on where the leases are", ([, search]) => {
    const { jobs: shared } = claimed(3);
    const settled = new Jobs();
    for (const { value } of [shared.store.batchesFrom(1 as never, 1e6, 9)].flat().filter((one) => one !== "gone"))
      settled.applyText(value);
    settled.store.leases("", 1);
    expect([inTable(shared), inTable(settled)]).toEqual([0, 3]);
    if (restarts) shared.reopen();
    const [first, second] = [shared, settled].map(search);
    expect(first).toEqual(second);
  });
});

it.for([false, true])("[J3] renewals and ends last across restarts (moved to the table: %s)", (isMoved) => {
  const { jobs, names } = claimed(3);
  if (isMoved) jobs.store.leases("", 1);
  jobs.reopen();
  jobs.now += 1000;
  jobs.report(names[0] ?? "", 3, done());
  jobs.report(names[1] ?? "", 4, beat);
  jobs.reopen();
  const expected = [undefined, startTime + 1000, startTime];
  expect([3, 4, 5].map((token) => jobs.store.lease(leaseOf(token))?.renewedAt)).toEqual(expected);
  expect([inTable(jobs), jobs.store.leases("", 9).length]).toEqual([isMoved ? 2 : 0, 2]);
});
