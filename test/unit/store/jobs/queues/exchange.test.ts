/** Reports with effects and with claims in the store, their encodings, and how workers count in a mass expiry. */
import { describe, expect, test } from "vitest";
import type { Outcome } from "../../../../../src/store/shared/command.ts";
import { decodeOutcome, encodeOutcome } from "../../../../../src/store/commands/outcome-codec.ts";
import { jobCommandCodec, jobResultCodec } from "../../../../../src/store/jobs/commands.ts";
import { leftLastAttempt } from "../../../../../src/store/jobs/queues/exchange.ts";
import { leaseOfClaim } from "../../../../../src/store/jobs/storage/keys.ts";
import { revision } from "../../../../../src/support/brand.ts";
import { withoutResponses } from "../../../../../src/wire/message-size.ts";
import { expire, key } from "../../../../support/store/driver.ts";
import { putStep, transaction } from "../../../../support/store/transactions.ts";
import { beat, done, Jobs, newJob, type NewParts } from "../../../../support/store/job-driver.ts";
import type { JobExchange } from "../../../../../src/store/jobs/queues/job-commands.ts";

type ReportCommand = NonNullable<JobExchange["report"]>;

const claim = { type: "claim", queue: "encode", max: 2, worker: "w", leaseGroup: null } as const;
const add = (queue: string, ...jobs: readonly NewParts[]) => ({ type: "add", queue, jobs: jobs.map(newJob) }) as const;
const writes = transaction([], [putStep("total", "9")]);

/** A store with one running job, and the report of its result. */
function running(jobs = new Jobs()) {
  const [job = ""] = jobs.add({});
  const { token } = jobs.claim();
  const report: ReportCommand = { type: "report", reports: [{ queue: jobs.queue, job, token, update: done(1) }] };
  const waitingIn = (queue: string): number =>
    jobs.store.jobs({ queue, which: "waiting", after: null, limit: 9 }).jobs.length;
  return { jobs, job, report, waitingIn };
}

describe("[J16] an exchange", () => {
  test("claims the job for which its report has made room", () => {
    const { jobs, job, report } = running();
    jobs.set({ concurrency: 1 });
    const [next] = jobs.add({}, {});
    const { reported, claimed } = jobs.answer({ type: "exchange", report, claim }, "exchanged");
    expect([reported?.reports, claimed.jobs, claimed.token]).toEqual([["ok"], [next], jobs.store.revision]);
    expect(jobs.job(job).state).toBe("done");
  });

  test("claims nothing if its report is refused", () => {
    const { jobs, report } = running();
    jobs.add({});
    const missing = transaction([], [{ type: "put", key: key("a"), value: null, lease: null, previous: false }]);
    const command = { type: "exchange", report: { ...report, writes: missing }, claim } as const;
    expect(jobs.one({ type: "jobs", command })).toMatchObject({ type: "refused", why: "key-not-found" });
    expect(jobs.state).toMatchObject({ waiting: 1, running: 1 });
  });

  test("is applied once, and gives a repetition the jobs that still run", () => {
    const jobs = new Jobs();
    const large = "x".repeat(60_000);
    const [first = "", second = ""] = jobs.add({ data: large, key: "k" }, {}, {});
    const exchange = () => jobs.answer({ type: "exchange", report: null, claim }, "exchanged", { id: "same" });
    const result = exchange();
    const { token } = result.claimed;
    jobs.report(first, token, { type: "beat", progress: null, checkpoint: `"${large}"` });
    jobs.report(second, token, done());
    jobs.reopen();
    expect([exchange(), jobs.state.waiting]).toEqual([result, 1]);
    expect(JSON.stringify(result).length).toBeLessThan(300);
    expect(jobs.store.claimedJobs(jobs.queue, result.claimed.jobs, token)).toEqual([
      { job: first, attempt: 1, key: "k", data: `"${large}"`, checkpoint: `"${large}"` },
    ]);
    expect(jobs.store.claimedJobs(jobs.queue, result.claimed.jobs, token + 1)).toEqual([]);
  });
});

describe("[J17] a held claim", () => {
  const held = (jobs: Jobs) =>
    jobs.answer({ type: "exchange", report: null, claim, isHeld: true }, "exchanged").claimed;

  test("leaves a job with one attempt to another claim", () => {
    const jobs = new Jobs();
    const [first, second] = jobs.add({}, { attemptsMax: 1 });
    expect(held(jobs)).toMatchObject({ jobs: [first], next: null });
    expect(held(jobs)).toMatchObject({ jobs: [], next: leftLastAttempt });
    expect(jobs.answer({ type: "exchange", report: null, claim }, "exchanged").claimed.jobs).toEqual([second]);
  });

  test("that nobody receives never makes a job dead", () => {
    const jobs = new Jobs();
    jobs.set({ attempts: 3 });
    const [job = ""] = jobs.add({});
    const claimed = [1, 2, 3].map(() => {
      const { length } = held(jobs).jobs;
      jobs.now += 31_000;
      jobs.expire();
      jobs.now += 600_000;
      return length;
    });
    expect([claimed, jobs.job(job)]).toMatchObject([[1, 1, 0], { state: "waiting", attempts: 2 }]);
  });
});

describe("[J2] follow-up jobs", () => {
  test("are added once, with the result and its writes", () => {
    const { jobs, report, waitingIn } = running();
    const command = { ...report, writes, adds: [add("a", {}, {}), add("b", {})] };
    expect(jobs.answer(command, "reported").added).toMatchObject([{}, {}, { created: true }]);
    expect(jobs.answer(command, "reported")).toEqual({ type: "reported", reports: ["ok"] });
    expect([waitingIn("a"), waitingIn("b"), jobs.value("total")]).toEqual([2, 1, "9"]);
  });

  test("change nothing if one of their queues is full", () => {
    const { jobs, job, report, waitingIn } = running(new Jobs({ limits: { waitingJobs: 1 } }));
    const command = { ...report, writes, adds: [add("a", {}), add("b", {}, {})] };
    expect(jobs.one({ type: "jobs", command })).toMatchObject({ type: "refused", why: "jobs-full" });
    expect([waitingIn("a"), jobs.value("total"), jobs.job(job).state]).toEqual([0, null, "running"]);
  });

  test.each([
    [{}, { writes }],
    [{}, { adds: [add("a", {})] }],
    [{ writes: transaction([], [putStep("other", "9")]) }, { writes }],
    [{ adds: [add("b", {})] }, { adds: [add("a", {})] }],
  ])("or writes that come after another result are refused (%#)", (first, second) => {
    const { jobs, report, waitingIn } = running();
    jobs.answer({ ...report, ...first }, "reported");
    expect(jobs.answer({ ...report, ...second }, "reported").reports).toEqual(["lost"]);
    expect([waitingIn("a"), jobs.value("total")]).toEqual([0, null]);
    expect(jobs.answer(report, "reported").reports).toEqual(["ok"]);
  });
});

describe("[W1] the encoding", () => {
  const { report } = running();
  const packedReport = jobCommandCodec.pack(report);
  const packedClaim = jobCommandCodec.pack(claim);
  const withAdds = (...adds: readonly unknown[]) => [...packedReport, null, adds];
  const packedAdd = (queue: string, count = 1) => jobCommandCodec.pack(add(queue, ...Array<NewParts>(count).fill({})));

  test("of a report survives with writes, follow-up jobs or a claim", () => {
    const commands = [
      { ...report, writes },
      { ...report, adds: [add("a", {})] },
      { type: "exchange", report, claim } as const,
      { type: "exchange", report: null, claim, isHeld: true } as const,
    ];
    expect(commands.map((one) => jobCommandCodec.read(jobCommandCodec.pack(one)))).toEqual(commands);
    expect(jobCommandCodec.read(withAdds(packedAdd("a", 999), packedAdd("b"))).type).toBe("report");
  });

  test.each([
    [["e", null, null, null]],
    [["e", packedClaim, packedClaim, null]],
    [["e", packedReport, packedReport, null]],
    [["e", ["r", []], packedClaim, null]],
    [["e", null, packedClaim, 1]],
    [["e", null, packedClaim, null, null]],
    [withAdds()],
    [withAdds(packedClaim)],
    [withAdds(packedAdd("a"), packedAdd("a"))],
    [withAdds(packedAdd("a", 1000), packedAdd("b"))],
    [["r", ["a", "b"].map((queue) => [queue, "0".repeat(20), 1, "r"]), null, [packedAdd("a")]]],
  ])("of a malformed command is refused (%#)", (packed) => {
    expect(jobCommandCodec.read(packed).type).toBe("malformed");
  });

  test("of an outcome loses only the contents if a message is too large", () => {
    const job = "0".repeat(20);
    const answer = {
      type: "exchanged",
      reported: { type: "reported", reports: ["ok"], added: [{ job, created: true, conflict: false }] },
      claimed: { type: "claimed", jobs: [job], token: revision(3), leaseMs: 5000, next: null },
    } as const;
    const contents = [{ job, attempt: 2, key: "k", data: "1", checkpoint: "2" }];
    const outcome: Outcome = { type: "jobs", answer: { ...answer, contents }, revision: revision(3) };
    expect(decodeOutcome(encodeOutcome(outcome))).toEqual(outcome);
    expect(decodeOutcome(encodeOutcome(withoutResponses(outcome)))).toEqual({ ...outcome, answer });
    const [tag, reported, claimed] = jobResultCodec.pack(answer);
    const wrong = [
      [tag, claimed, claimed, null],
      [tag, reported, null, null],
      [tag, reported, claimed, [[job, 0, null, "1", null]]],
    ];
    expect(wrong.map(jobResultCodec.read)).toEqual([null, null, null]);
  });
});

describe("[J18] the guard against mass expiry", () => {
  const guard = { percent: 85, atLeast: 10, holdTtls: 3 };

  /** Each worker claims one job. After the lease, the claims in `renewed` have reported. @returns what ends the first. */
  function expiry(workers: readonly string[], renewed: readonly number[] = []): string {
    const jobs = new Jobs();
    jobs.add(...workers.map(() => ({})));
    const claims = workers.map((group) => jobs.claim(1, group));
    jobs.now += 31_000;
    for (const at of renewed) jobs.report(claims[at]?.jobs[0] ?? "", claims[at]?.token ?? 0, beat);
    const lease = leaseOfClaim(jobs.queue, claims[0]?.token ?? revision(0));
    return jobs.one(expire(lease, jobs.store.lease(lease)?.renewal ?? 0, guard)).type;
  }
  const several = (count: number, region = "wnam"): string[] =>
    Array.from({ length: count }, (_, at) => `${region}/workers#${at}`);

  test("counts workers, and not their claims", () => {
    expect(expiry(Array<string>(10).fill("wnam/workers#0"))).toBe("expired");
    expect(expiry([...several(9), ...several(9), ...several(9, "weur")])).toBe("expired");
    expect(expiry(several(10))).toBe("suspected");
  });

  test("does not count a worker as missing that has renewed one of its claims", () => {
    expect(expiry([...several(10), ...several(10)], [1])).toBe("suspected");
    expect(expiry([...several(10), ...several(10)], [1, 2])).toBe("expired");
  });
});

test("[J2] a result with writes that was applied below semantics 4 can be repeated after the upgrade", () => {
  const jobs = new Jobs().beforeUpgrade();
  const [job = "", later = ""] = jobs.add({}, {});
  const { token } = jobs.claim(2);
  const reported = (name: string, effects: object): unknown => {
    const reports = [{ queue: jobs.queue, job: name, token, update: done() }];
    return jobs.answer({ type: "report", reports, ...effects }, "reported").reports[0];
  };
  reported(job, { writes });
  jobs.upgrade();
  const { revision } = jobs.store;
  expect([reported(job, { writes }), jobs.store.revision]).toEqual(["ok", revision]);
  // That version had no follow-up jobs, and a result after the upgrade has its hash.
  expect(reported(job, { writes, adds: [{ type: "add", queue: "a", jobs: [newJob()] }] })).toBe("lost");
  expect([reported(later, { writes }), reported(later, { writes })]).toEqual(["ok", "ok"]);
  expect(reported(later, { writes: transaction([], [putStep("other", "9")]) })).toBe("lost");
});
