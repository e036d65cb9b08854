/** Lists of jobs and runs with the newest first. */
import { expect, it } from "vitest";
import type { JobsWanted } from "../../../../src/store/jobs/listing.ts";
import { partsOf } from "../../../../src/store/jobs/storage/keys.ts";
import { limits } from "../../../../src/support/limits.ts";
import { failed, Jobs } from "../../../support/store/job-driver.ts";
import { Flows, workflow } from "../../../support/store/workflow-driver.ts";

function pagesOf(jobs: Jobs, which: JobsWanted["which"], limit: number, queue = jobs.queue): readonly string[][] {
  const pages: string[][] = [];
  for (let after: string | null = null; pages.length === 0 || after !== null;) {
    const page = jobs.store.jobs({ queue, which, after, limit, newest: true });
    pages.push(page.jobs.map(({ key }) => partsOf(key)?.rest ?? ""));
    after = page.next;
  }
  return pages;
}

it.each([1, 7, 64, 1000])("[J52] running and dead jobs come in pages of %i", (limit) => {
  const jobs = new Jobs();
  const names = jobs.add(...Array.from({ length: 200 }, () => ({})));
  const claims = Array.from({ length: 20 }, () => jobs.claim(10));
  expect(pagesOf(jobs, "running", limit).flat()).toEqual(names.toReversed());
  for (const { jobs: claimed, token } of claims.toReversed()) {
    jobs.now += 1;
    for (const job of claimed) jobs.report(job, token, failed({ retry: false }));
  }
  expect(pagesOf(jobs, "dead", limit).flat()).toEqual(claims.flatMap((claim) => claim.jobs.toReversed()));
});

it("[J52] waiting jobs come by age, whatever their group, priority, delay or stored form is", () => {
  const jobs = new Jobs().beforeUpgrade();
  const add = () => jobs.add({ group: "b" }, { priority: 9 }, { delayMs: 5000 }, { group: "a", priority: 0 });
  const old = add();
  jobs.upgrade();
  const names = [...old, ...add()];
  const { jobs: running } = jobs.claim();
  for (const limit of [1, 3, 100])
    expect(pagesOf(jobs, "waiting", limit).flat()).toEqual(names.filter((one) => one !== running[0]).toReversed());
});

it("[J52] a page of waiting jobs ends early among many ended ones, and the next one continues", () => {
  const jobs = new Jobs();
  const old = jobs.add({ delayMs: 60_000 });
  for (let added = 0; added <= limits.jobs.jobsReadForNewest; added += 100) {
    jobs.add(...Array.from({ length: 100 }, () => ({})));
    const { jobs: claimed, token } = jobs.claim(100);
    const reports = claimed.map((job) => ({ queue: jobs.queue, job, token, update: failed({ retry: false }) }));
    jobs.answer({ type: "report", reports }, "reported");
  }
  const young = jobs.add({});
  expect(pagesOf(jobs, "waiting", 10)).toEqual([young, old]);
});

it("[J52] running runs come by their start, and ended ones by their end", () => {
  const flows = new Flows().define({ wait: { event: "go" } });
  const runs = [flows.start(), flows.start(), flows.start()];
  const names = runs.map(({ run }) => run);
  expect(pagesOf(flows, "running runs", 2, workflow).flat()).toEqual(names.toReversed());
  for (const run of runs.toReversed()) {
    flows.now += 1;
    flows.send({ type: "cancel", ...run });
  }
  expect(pagesOf(flows, "cancelled runs", 2, workflow).flat()).toEqual(names);
});
