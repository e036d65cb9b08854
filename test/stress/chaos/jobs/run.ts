/**
 * `npm run chaos -- --mode jobs`: producers and worker processes use a queue while regions, links and workers fail.
 * Afterwards every job id that a producer was given must be accounted for.
 */
import { print, printHead, printTable } from "../../../support/measuring/report.ts";
import { Synod } from "../../../../src/client/index.ts";
import { integerBetween, seededRandom, type Random } from "../../../../src/support/random.ts";
import { eventually } from "../../../support/processes/gateway.ts";
import { converged } from "../../../support/processes/survivors.ts";
import { pause } from "../clients/pause.ts";
import { Disks } from "../faults/disks.ts";
import { drawPlan } from "../faults/plan.ts";
import { injectFaults } from "../faults/injection.ts";
import { finding, type Finding } from "../judge/finding.ts";
import { LeaderWatch } from "../leader-watch.ts";
import type { Options } from "../run.ts";
import { openSite, type Site } from "../site.ts";
import { defineFlows, judgeFlows, startRuns, stepQueue } from "./flows.ts";
import { Handlers } from "./handlers.ts";
import { attemptsPerJob, judgeJobs, type AttemptEvent, type Evidence, type Stored, type Task } from "./judge.ts";
import { openPushTarget, type PushTarget } from "./push-target.ts";
import { call, drained, listAll } from "./requests.ts";
import { Workers } from "./workers.ts";

const queue = "chaos";
const pushQueue = "pushed";
/** Fewer than the 10,000 finished jobs that a queue keeps. Long runs add them more slowly. */
const mostJobs = 9_000;
const producersPerRegion = 5;

/** @param asked resolves to end the run early. @returns true if every rule holds. */
export async function runJobs(options: Options, asked: Promise<unknown>): Promise<boolean> {
  printHead(
    `npm run chaos -- --mode jobs --minutes ${options.minutes} --seed ${options.seed}`,
    "Three region processes, each with producers and two worker processes, a target of pushes, and two workers that obey their signals.",
  );
  const site = await openSite(true, { checkPrivate: true });
  const target = await openPushTarget(site.cluster.regions.map(({ url }) => url));
  const workers = new Workers<AttemptEvent>("worker.ts");
  const handlers = new Handlers();
  try {
    const findings = await runAt(site, { workers, handlers }, target, options, asked);
    printTable([
      ["promise", "judged", "verdict"],
      ...findings.map((one) => [one.check, String(one.judged), one.verdict]),
    ]);
    const broken = findings.filter(({ verdict }) => verdict !== "holds");
    for (const { check, verdict, complaints } of broken)
      print(`${verdict.toUpperCase()}: ${check}\n${complaints.join("\n")}\n`);
    return broken.length === 0;
  } finally {
    await workers.stop();
    await handlers.stop();
    target.close();
    await site.close();
  }
}

async function runAt(
  { cluster, disks, received }: Site,
  { workers, handlers }: { readonly workers: Workers<AttemptEvent>; readonly handlers: Handlers },
  target: PushTarget,
  { seed, minutes }: Options,
  asked: Promise<unknown>,
): Promise<readonly Finding[]> {
  const names = cluster.regions.map(({ region }) => region);
  const urls = cluster.regions.map(({ url }) => url);
  const [first = ""] = urls;
  const totalMs = minutes * 60_000;
  if (!(disks instanceof Disks)) print(`SKIPPED: no disk was filled: ${disks}\n`);
  await call("PUT", `${first}/queues/${queue}`, { lease: 5, attempts: attemptsPerJob });
  await call("PUT", `${first}/queues/${pushQueue}`, { lease: 5, attempts: attemptsPerJob, push: { url: target.url } });
  const scheduledFrom = await defineFlows(first);
  await handlers.start(urls, seed);

  let isOver = false;
  const starting = startRuns(urls, Math.max(1500, totalMs / 500), () => isOver);
  for (const [at, url] of urls.entries()) workers.start([url, stepQueue], seededRandom(seed * 100 + 20 + at));
  const pauseMs = Math.max(300, (totalMs * urls.length * producersPerRegion) / mostJobs);
  const producers = urls
    .flatMap((url) => Array<string>(producersPerRegion).fill(url))
    .map(async (url, at) => produce(url, queue, `p${at}`, seededRandom(seed * 100 + at), pauseMs, () => isOver));
  const pushProducers = urls.map(async (url, at) =>
    produce(url, pushQueue, `u${at}`, seededRandom(seed * 100 + 40 + at), 2 * pauseMs, () => isOver),
  );
  for (const [at, url] of urls.entries()) workers.start([url, queue], seededRandom(seed * 100 + 30 + at));
  const watch = new LeaderWatch(urls);
  const plan = drawPlan(seededRandom(seed), { names, totalMs, disks: disks instanceof Disks });
  const storm = injectFaults(
    { cluster, disks: disks instanceof Disks ? disks : null, leader: () => watch.leader },
    plan,
    totalMs,
  );
  void asked.then(storm.callOff);
  const undone = await storm.over;
  isOver = true;
  workers.calm();
  handlers.workers.calm();
  await watch.stop();
  const accepted = (await Promise.all(producers)).flat();
  const pushed = (await Promise.all(pushProducers)).flat();
  for (const name of [queue, pushQueue]) await drained(`${first}/queues/${name}`);
  const flows = await judgeFlows(first, await starting, scheduledFrom);
  await workers.stop();
  const handled = await handlers.judge(first);

  const stored = await listAll<Stored>(`${first}/queues/${queue}`, "jobs");
  const pushFindings = judgeJobs({
    accepted: pushed,
    seen: target.seen,
    stored: await listAll<Stored>(`${first}/queues/${pushQueue}`, "jobs"),
  });
  const events = [
    ...storm.ledger.faults.map(({ kind }) => kind),
    ...[...workers.faults, ...handlers.workers.faults].toSorted(),
    ...accepted.map(() => "job accepted"),
    ...pushed.map(() => "job accepted for pushing"),
    ...Array<string>(target.refusals()).fill("push refused with 401"),
    ...stored.map(({ state, attempts }) => `job ${state}, attempts: ${attempts}`).toSorted(),
  ];
  printTable([
    ["event", "times"],
    ...[...Map.groupBy(events, String)].map(([what, all]) => [what, String(all.length)]),
    ...Object.entries(handled.counts).map(([what, times]) => [what, String(times)]),
  ]);
  const unequal = await converged(cluster, names[0] ?? "", 60_000).then(
    () => [],
    (error: unknown) => [String(error)],
  );
  const exitCodes = [...workers.exitCodes, ...handlers.workers.exitCodes];
  const crashes = exitCodes.filter((code) => code !== 0).map((code) => `exit code ${code}`);
  return [
    ...judgeJobs({ accepted, seen: workers.seen, stored }),
    ...pushFindings.map((one) => ({ ...one, check: `pushed: ${one.check}` })),
    ...flows,
    ...handled.findings,
    finding("no worker ended with an error", exitCodes.length, crashes),
    finding("all replicas hold the same (L2)", names.length, unequal),
    finding("no region stopped over a broken invariant", names.length, received.stops),
    finding("every fault could be done and undone", storm.ledger.faults.length, undone),
  ];
}

/** Sends each job until it is accepted, with the same key. */
async function produce(
  url: string,
  to: string,
  name: string,
  random: Random,
  pauseMs: number,
  isOver: () => boolean,
): Promise<Evidence["accepted"]> {
  const synod = new Synod(url, { timeout: 2 });
  const accepted: { id: string; key: string }[] = [];
  while (!isOver()) {
    const key = `${name}-${accepted.length}`;
    // Some jobs need renewals, some need several attempts, and some never succeed.
    const ms = random.next() < 0.02 ? 6_000 : integerBetween(random, 0, 300);
    const task: Task = { key, ms, failures: random.next() < 0.1 ? integerBetween(random, 1, attemptsPerJob) : 0 };
    const options = { key, group: name, delay: integerBetween(random, 0, 1) };
    const { id } = await eventually(`the job ${key}`, async () => synod.enqueue(to, task, options), 300_000);
    accepted.push({ id, key });
    await pause(pauseMs);
  }
  return accepted;
}
