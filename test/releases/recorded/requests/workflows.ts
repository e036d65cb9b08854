/** Workflows with their runs, and schedules. */
import type { Client } from "../client.ts";
import { memberOf, textIn } from "../json.ts";
import { claim, longLease, report } from "./jobs.ts";

const video = {
  steps: {
    slice: { queue: "slice" },
    encode: { queue: "encode", each: "slice.parts", tolerate: 1, attempts: 1 },
    merge: { queue: "merge", after: ["encode"] },
    review: { event: "approved", within: 604_800, after: ["merge"] },
  },
};

export async function defineVideo(client: Client): Promise<void> {
  for (const queue of ["slice", "encode", "merge"]) {
    await client.send(`configure ${queue}`, `PUT /queues/${queue}`, { lease: longLease });
  }
  await client.send("define", "PUT /workflows/video", video);
}

export async function workflows(client: Client): Promise<void> {
  await client.send("unknown workflow", "GET /workflows/video");
  await defineVideo(client);
  await client.send("define the same again", "PUT /workflows/video", video);
  const started = { key: "video-7", input: { src: "in/7.mp4" } };
  const id = textIn((await client.send("start", "POST /workflows/video/runs", started)).body, "id");
  await client.send("start the same again", "POST /workflows/video/runs", started);
  await client.send("start another under the key", "POST /workflows/video/runs", { ...started, input: 1 });
  await client.send("read a new run", `GET /runs/${id}`);
  const [slice] = await claim(client, "claim the first step", "slice");
  await report(client, "end the first step", { ...slice, done: { parts: ["a", "b"] } });
  const [a, b] = await claim(client, "claim the parts", "encode", 2);
  await client.send("read a job of a run", `GET /jobs/${a?.id}`);
  await report(client, "end the parts", { ...a, done: "A" }, { ...b, failed: { message: "no codec" } });
  await client.send("parts", `GET /runs/${id}/steps/encode`);
  await client.send("retry a job of a run", `POST /jobs/${b?.id}/retry`);
  const [merge] = await claim(client, "claim with results and errors", "merge");
  await report(client, "end the last job", { ...merge, done: "out/7.mp4" });
  await client.send("read a run that waits", `GET /runs/${id}`);
  await client.send("event", `POST /runs/${id}/events/approved`, { data: { note: "fine" } });
  await client.send("the same event again", `POST /runs/${id}/events/approved`, { data: { note: "fine" } });
  await client.send("the event with other data", `POST /runs/${id}/events/approved`, { data: 1 });
  await client.send("read a done run", `GET /runs/${id}?wait=20`);
  await client.send("list done runs", "GET /workflows/video/runs?state=done");
  await client.send("repeat a step", `POST /runs/${id}/retry`, { from: "merge" });
  await client.send("cancel", `DELETE /runs/${id}`);
  await client.send("read a cancelled run", `GET /runs/${id}`);
  await client.send("continue", `POST /runs/${id}/retry`);
  await client.send("read", "GET /workflows/video");
  await client.send("list", "GET /workflows");
  await client.send("unknown run", "GET /runs/video:999-0");
  await client.send("unknown step", `GET /runs/${id}/steps/none`);
  await client.send("cycle", "PUT /workflows/wrong", { steps: { a: { queue: "q", after: ["a"] } } });
  await client.send("delete", "DELETE /workflows/video");
  await client.send("start a deleted workflow", "POST /workflows/video/runs", {});
}

export async function workflowSteps(client: Client): Promise<void> {
  await client.send("configure", "PUT /queues/count", { lease: longLease });
  const steps = {
    chunks: { queue: "count", each: "input.total", chunk: 2, concurrency: 5 },
    pause: { sleep: 86_400 },
    publish: { until: "input.at" },
  };
  await client.send("define", "PUT /workflows/words", { steps });
  const input = { total: 3, at: "2099-03-28T09:00:00+02:00" };
  const started = await client.send("start", "POST /workflows/words/runs", { input, group: "g", priority: 7 });
  const id = textIn(started.body, "id");
  const [first] = await claim(client, "claim chunks", "count", 2);
  await client.send("read a run with timers", `GET /runs/${id}`);
  await report(client, "fail", { ...first, failed: { message: "unreadable", retry: false } });
  await client.send("read a failed run", `GET /runs/${id}?wait=20`);
  await client.send("list failed runs", "GET /workflows/words/runs?state=failed");

  const shared = { steps: { pages: { queue: "count", each: "input.pages", key: "url" } } };
  await client.send("define a new version", "PUT /workflows/words", shared);
  const pages = [{ url: "a" }, { url: "a" }];
  const next = await client.send("start the new version", "POST /workflows/words/runs", { input: { pages } });
  const [page] = await claim(client, "claim the shared job", "count");
  await report(client, "end the shared job", { ...page, done: 5 });
  await client.send("parts that share a job", `GET /runs/${textIn(next.body, "id")}/steps/pages`);
}

/** Due on the 29th of February only, so that a test rarely meets a planned time. */
export const leapDay = { cron: "30 2 29 2 *", zone: "Europe/Berlin" };

/** Sends a change of a schedule. A replica then plans its next time with a command, which makes one more revision. */
export async function sendAndPlan(client: Client, name: string, line: string, body: object): Promise<void> {
  const { headers } = await client.send(name, line, body);
  const changedAt = Number(headers["synod-revision"]);
  await client.until("GET /schedules", (page) => Number(memberOf(page, "revision")) > changedAt);
}

export async function schedules(client: Client): Promise<void> {
  const nightly = { ...leapDay, job: { queue: "reports", data: { full: true }, group: "g", priority: 7, attempts: 2 } };
  await client.send("unknown schedule", "GET /schedules/nightly");
  await sendAndPlan(client, "set", "PUT /schedules/nightly", nightly);
  await client.send("set the same again", "PUT /schedules/nightly", nightly);
  await client.send("read", "GET /schedules/nightly?next=2");
  await sendAndPlan(client, "change", "PUT /schedules/nightly", {
    ...nightly,
    missed: "all",
    overlap: "skip",
    jitter: 600,
  });
  await client.send("define a workflow", "PUT /workflows/video", video);
  const run = { workflow: "video", input: { src: "in/1.mp4" } };
  await sendAndPlan(client, "set for runs", "PUT /schedules/films", {
    ...leapDay,
    run,
    missed: "skip",
    overlap: "replace",
  });
  await client.send("list", "GET /schedules");
  await client.send("list one", "GET /schedules?limit=1");
  await client.send("pattern that never matches", "PUT /schedules/wrong", { ...nightly, cron: "0 0 30 2 *" });
  await client.send("ambiguous zone", "PUT /schedules/wrong", { ...nightly, zone: "BST" });
  await client.send("neither job nor run", "PUT /schedules/wrong", leapDay);
  await client.send("delete", "DELETE /schedules/nightly");
  await client.send("delete again", "DELETE /schedules/nightly");
}
