/** Random requests for queues, workflows and schedules. */
import { jobName } from "../../../../src/store/jobs/storage/keys.ts";
import { lists } from "../../../../src/store/jobs/storage/order.ts";
import { revision } from "../../../../src/support/brand.ts";
import type { Draws, Generators } from "./draws.ts";
import { operation } from "./key-requests.ts";
import type { Sent } from "./site.ts";

const name = (draw: Draws): string => draw.name("jobs");
const id = (draw: Draws): string => draw.seen("id", "a:2-0", "jobs");
const run = (draw: Draws): string => draw.seen("run", id(draw), "jobs");
const state = (draw: Draws): string => draw.pick(["waiting", "cancelled", "dead"]);
const order = (draw: Draws): string => draw.pick(["oldest", "newest"]);

/** A position among the waiting jobs of any queue. A cursor has it after the queue's name. */
const firstWaitingJob = JSON.stringify([lists.ready, "", 0, jobName(revision(1), 0)]);

function listJobs(draw: Draws): Sent {
  const queue = name(draw);
  const query = draw.chance(0.4)
    ? draw.read({}, draw.page(`${queue} ${firstWaitingJob}`))
    : draw.read({ limit: 1, order: order(draw), state: state(draw), key: draw.pick(["k", "dead"]) });
  return [`GET /queues/${queue}/jobs${query}`];
}

/** The manual lists as visible whether a job or a run with a key has the same data, so these are no guesses. */
const job = (draw: Draws): object => ({
  data: "green",
  ...draw.pick([{}, { key: "k" }, { key: "running" }, { key: "k", onConflict: "replace" }]),
});

function attemptName(draw: Draws): object {
  const [jobId, token] = draw.seen("attempt", 'a:2-0","attempt":1,"token":3', "jobs").split(/","attempt":\d+,"token":/);
  return { id: jobId, token: Number(token) };
}

/** Renews attempts, some of them with progress or a checkpoint. */
export function progressReport(draw: Draws): Sent {
  const news = (): object => draw.fields({ progress: draw.whole(1, 9) / 10, checkpoint: draw.guess() });
  return ["POST /attempts", { attempts: draw.several(() => ({ ...attemptName(draw), ...news() }), 2) }];
}

function report(draw: Draws): object {
  const attempt = attemptName(draw);
  const effects = draw.fields({ writes: [operation(draw)], jobs: [{ queue: name(draw), ...job(draw) }] });
  const result = draw.pick([
    { done: "green", ...effects },
    { failed: { message: "no", stack: "green", retry: false } },
    {},
  ]);
  return {
    attempts: [{ ...attempt, ...result }],
    ...draw.fields({ claim: { queue: name(draw) } }),
  };
}

function schedule(draw: Draws): object {
  const target = draw.chance(0.7) ? { job: { queue: name(draw) } } : { run: { workflow: name(draw) } };
  return { every: draw.pick([2, 20]), overlap: draw.pick(["replace", "replace", "skip", "allow"]), ...target };
}

const settings = (draw: Draws): object => draw.fields({ concurrency: 9, push: { url: "https://localhost/green" } });

export const jobRequests: Generators = {
  listQueues: (d) => [`GET /queues${d.read({ ...d.page(), ages: true, throughput: true })}`],
  getQueue: (d) => [`GET /queues/${name(d)}${d.read({ throughput: true })}`],
  setQueue: (d) => [`PUT /queues/${name(d)}`, settings(d)],
  updateQueue: (d) => [`PATCH /queues/${name(d)}`, settings(d)],
  deleteQueue: (d) => [`DELETE /queues/${name(d)}?wait=0`],
  pauseQueue: (d) => [`POST /queues/${name(d)}/pause`],
  resumeQueue: (d) => [`POST /queues/${name(d)}/resume`],
  addJobs: (d) => [`POST /queues/${name(d)}/jobs`, job(d)],
  listJobs,
  deleteJobs: (d) => [`DELETE /queues/${name(d)}/jobs?wait=0&state=${state(d)}`],
  retryJobs: (d) => [`POST /queues/${name(d)}/retry?wait=0&state=cancelled`],
  claimJobs: (d) => [`POST /queues/${name(d)}/claims`, { max: d.whole(1, 3) }],
  reportAttempts: (d) => ["POST /attempts", report(d)],
  getJob: (d) => [`GET /jobs/${id(d)}${d.read({ wait: 1 })}`],
  cancelJob: (d) => [`DELETE /jobs/${id(d)}${d.query({ force: "true" })}`],
  promoteJob: (d) => [`POST /jobs/${id(d)}/promote`],
  retryJob: (d) => [`POST /jobs/${id(d)}/retry`],
  listWorkflows: (d) => [`GET /workflows${d.read(d.page())}`],
  getWorkflow: (d) => [`GET /workflows/${name(d)}${d.read()}`],
  setWorkflow: (d) => {
    const later = d.fields({ pause: { sleep: 1 }, next: { queue: name(d), after: ["work"] } });
    return [
      `PUT /workflows/${name(d)}`,
      { steps: { work: { queue: name(d) }, ...later }, ...d.fields({ deadline: 3 }) },
    ];
  },
  deleteWorkflow: (d) => [`DELETE /workflows/${name(d)}`],
  startRun: (d) => [`POST /workflows/${name(d)}/runs`, { input: "green", ...d.fields({ key: "k", deadline: 3 }) }],
  listRuns: (d) => {
    const filter = { state: d.pick(["running", "cancelled"]), key: "k" };
    return [`GET /workflows/${name(d)}/runs${d.read({ ...d.page(), order: order(d), ...filter })}`];
  },
  getRun: (d) => [`GET /runs/${run(d)}${d.read({ wait: 1 }, { definition: true })}`],
  getStep: (d) => [`GET /runs/${run(d)}/steps/work${d.read(d.page())}`],
  cancelRun: (d) => [`DELETE /runs/${run(d)}${d.query({ "clean-up": d.pick(["true", "false"]) })}`],
  retryRun: (d) => [`POST /runs/${run(d)}/retry`, d.fields({ from: "work" })],
  sendEvent: (d) => [`POST /runs/${run(d)}/events/go`, { data: "green" }],
  listSchedules: (d) => [`GET /schedules${d.read(d.page())}`],
  getSchedule: (d) => [`GET /schedules/${name(d)}${d.read({ next: 2 })}`],
  setSchedule: (d) => [`PUT /schedules/${name(d)}`, schedule(d)],
  deleteSchedule: (d) => [`DELETE /schedules/${name(d)}`],
  pauseSchedule: (d) => [`POST /schedules/${name(d)}/pause`, {}],
  resumeSchedule: (d) => [`POST /schedules/${name(d)}/resume`, {}],
  startSchedule: (d) => [`POST /schedules/${name(d)}/start`, {}],
};
