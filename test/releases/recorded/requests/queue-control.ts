/** The control of queues, workers, schedules and workflows. */
import type { Client } from "../client.ts";
import { textIn } from "../json.ts";
import { add, claim, longLease, report } from "./jobs.ts";
import { leapDay, sendAndPlan } from "./workflows.ts";

export async function queueControl(client: Client): Promise<void> {
  const backoff = { delay: 3600, factor: 2, max: 7200, jitter: 0 };
  await client.send("configure", "PUT /queues/mail", { lease: longLease, timeout: longLease, attempts: 2, backoff });
  const rates = { rate: { jobs: 1000, per: 1 }, ratePerGroup: { jobs: 100, per: 1 } };
  await client.send("change some settings", "PATCH /queues/mail", rates);
  await client.send("remove a setting", "PATCH /queues/mail", { rate: null, ratePerGroup: null });
  await client.send("pause", "POST /queues/mail/pause");
  await add(client, "add", "mail", { key: "a", data: 1 });
  await add(client, "refuse other data under the key", "mail", { key: "a", data: 2, onConflict: "keep" });
  await add(client, "replace the first job", "mail", { key: "a", data: 3, onConflict: "replace" });
  await client.send("claim from a paused queue", "POST /queues/mail/claims", {});
  await client.send("find a job by its key", "GET /queues/mail/jobs?key=a");
  await client.send("list", "GET /queues?ages=true");
  await client.send("resume", "POST /queues/mail/resume");

  const [first] = await claim(client, "claim", "mail");
  const followed = { ...first, done: 1, jobs: [{ queue: "mail", key: "b", data: "next" }] };
  await report(client, "add a follow-up job", followed);
  const last = await add(client, "add another", "mail", { key: "c" });
  const [second] = await claim(client, "claim the follow-up job", "mail");
  await client.send("report and claim", "POST /attempts", {
    attempts: [{ ...second, failed: { message: "unknown user", retry: false } }],
    claim: { queue: "mail", wait: 20, worker: "w-1" },
  });
  await client.send("force a cancel", `DELETE /jobs/${last}?force=true`);
  await client.send("retry all dead jobs", "POST /queues/mail/retry?state=dead&wait=20");
  await client.send("delete all done jobs", "DELETE /queues/mail/jobs?state=done&wait=20");
  await client.send("read the queue", "GET /queues/mail");
  await client.send("delete the queue", "DELETE /queues/mail?wait=20");
}

export async function scheduleControl(client: Client): Promise<void> {
  await sendAndPlan(client, "put", "PUT /schedules/report", { ...leapDay, job: { queue: "reports", data: 1 } });
  await client.send("pause", "POST /schedules/report/pause", {});
  await client.send("read a paused schedule", "GET /schedules/report");
  await sendAndPlan(client, "resume", "POST /schedules/report/resume", {});
  await client.send("start now", "POST /schedules/report/start", {});
  await client.send("start on a condition", "POST /schedules/report/start", { mayCancel: null });
  await client.send("pause a missing schedule", "POST /schedules/none/pause", {});
  await client.send("interval", "PUT /schedules/yearly", { every: 31_536_000, job: { queue: "reports" } });
}

export const conditionalWorkflow = {
  deadline: 604_800,
  steps: {
    rate: { queue: "rate" },
    review: { queue: "review", after: ["rate"], if: "rate.rating", equals: "adult" },
    publish: { queue: "publish", after: ["rate"], unless: "rate.hidden" },
    clean: { queue: "clean", onFailure: true },
  },
};

export async function conditionalSteps(client: Client): Promise<void> {
  for (const queue of ["rate", "publish", "clean"]) {
    await client.send(`configure ${queue}`, `PUT /queues/${queue}`, { lease: longLease });
  }
  await client.send("define", "PUT /workflows/video", conditionalWorkflow);
  const started = await client.send("start", "POST /workflows/video/runs", { input: 1, deadline: 86_400 });
  const run = `GET /runs/${textIn(started.body, "id")}`;
  const [rate] = await claim(client, "claim the first step", "rate");
  await report(client, "end the first step", { ...rate, done: { rating: "all" } });
  const [publish] = await claim(client, "claim the step whose condition holds", "publish");
  await client.send("read with the definition", `${run}?definition=true`);
  await report(client, "fail the step", { ...publish, failed: { message: "no space", retry: false } });
  const [clean] = await claim(client, "claim the step for failures", "clean");
  await report(client, "end the step for failures", { ...clean, done: true });
  await client.send("read the failed run", `${run}?wait=20`);
}
