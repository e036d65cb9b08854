/** Job queues: adding, claiming, reporting, cancelling, listing, and the settings of a queue. */
import type { Client } from "../client.ts";
import { listIn, numberIn, textIn } from "../json.ts";

/** Longer than any test takes, in seconds. */
export const longLease = 43_200;

export interface Attempt {
  readonly id: string;
  readonly token: number;
}

/** @param max the number of jobs that the caller expects. A missing job gives an attempt that fails visibly. */
export async function claim(client: Client, name: string, queue: string, max = 1): Promise<readonly Attempt[]> {
  const { body } = await client.send(name, `POST /queues/${queue}/claims`, { max, wait: 20 });
  const jobs = listIn(body, "jobs");
  return Array.from({ length: max }, (_, at) => jobs[at] ?? null).map((job) => ({
    id: textIn(job, "id"),
    token: numberIn(job, "token"),
  }));
}

export async function add(client: Client, name: string, queue: string, job: object): Promise<string> {
  return textIn((await client.send(name, `POST /queues/${queue}/jobs`, job)).body, "id");
}

export async function report(client: Client, name: string, ...attempts: readonly object[]): Promise<void> {
  await client.send(name, "POST /attempts", { attempts });
}

export async function jobs(client: Client): Promise<void> {
  await client.send("queue without setup", "GET /queues/encode");
  await client.send("claim from an empty queue", "POST /queues/encode/claims", { worker: "w-1" });
  await client.send("configure", "PUT /queues/encode", { lease: longLease, attempts: 3 });
  const video = { data: { src: "in/7.mp4", sizes: [1, 2.5], name: "café" }, key: "video-7" };
  const id = await add(client, "add", "encode", video);
  await add(client, "add the same again", "encode", video);
  await add(client, "add other data under the key", "encode", { ...video, data: 1 });
  await client.send("read a ready job", `GET /jobs/${id}`);
  await client.send("queue with a ready job", "GET /queues/encode");

  const [first] = await claim(client, "claim", "encode");
  await report(client, "still working", { ...first });
  await report(client, "progress", { ...first, progress: 0.5, checkpoint: { frame: 70 } });
  await client.send("read a running job", `GET /jobs/${id}`);
  await client.send("fenced write", "PUT /kv/frames", "70", { "if-attempt": `${id};${first?.token}` });
  await report(client, "release", { ...first, released: true });
  await client.send("write of a lost attempt", "PUT /kv/frames", "71", { "if-attempt": `${id};${first?.token}` });

  const [second] = await claim(client, "claim with the checkpoint", "encode");
  await report(client, "report of a lost attempt", { ...first, done: 1 });
  const done = { ...second, done: { out: "out/7.mp4" } };
  await report(client, "done with writes", { ...done, writes: [{ put: { key: "total", value: "9" } }] });
  await report(client, "done again", done);
  await client.send("read the write", "GET /kv/total");
  await client.send("read a done job", `GET /jobs/${id}?wait=20`);
  await client.send("retry a done job", `POST /jobs/${id}/retry`);
  await client.send("cancel a done job", `DELETE /jobs/${id}`);
  await client.send("list done jobs", "GET /queues/encode/jobs?state=done");

  const once = { "idempotency-key": "add-1" };
  await client.send("idempotent add", "POST /queues/other/jobs", { data: "text" }, once);
  await client.send("idempotent add, repeated", "POST /queues/other/jobs", { data: "text" }, once);
  await client.send("unknown job", "GET /jobs/encode:999-0");
  await client.send("id that is none", "GET /jobs/x");
  await add(client, "unknown field", "encode", { colour: "red" });
  await add(client, "priority out of range", "encode", { priority: 10 });
  await add(client, "large data", "encode", { data: "x".repeat(70_000) });
  await client.send("lease that is too short", "PUT /queues/encode", { lease: 1 });
  await client.send("report nothing", "POST /attempts", { attempts: [] });
  await client.send("method that a queue does not take", "DELETE /queues/encode");
}

export async function failingJobs(client: Client): Promise<void> {
  await client.send("configure", "PUT /queues/mail", { lease: longLease });
  const id = await add(client, "add", "mail", { data: 1, attempts: 2 });
  const [first] = await claim(client, "claim", "mail");
  await report(client, "fail", { ...first, failed: { message: "no route", after: 0 } });
  const [second] = await claim(client, "claim again", "mail");
  await report(client, "fail for the last time", { ...second, failed: { message: "still no route" } });
  await client.send("read a dead job", `GET /jobs/${id}`);
  await client.send("list dead jobs", "GET /queues/mail/jobs?state=dead");
  await client.send("retry", `POST /jobs/${id}/retry`);
  const [third] = await claim(client, "claim after the retry", "mail");
  await report(client, "fail without retry", { ...third, failed: { message: "unknown user", retry: false } });
  await client.send("read after that", `GET /jobs/${id}`);

  const delayed = await add(client, "add with a delay", "mail", { data: 2, delay: 86_400 });
  await client.send("read a delayed job", `GET /jobs/${delayed}`);
  await client.send("claim before its time", "POST /queues/mail/claims", {});
  await client.send("cancel a delayed job", `DELETE /jobs/${delayed}`);
  const running = await add(client, "add another", "mail", { data: 3 });
  const [fourth] = await claim(client, "claim another", "mail");
  await client.send("cancel a running job", `DELETE /jobs/${running}`);
  await report(client, "learn of the cancellation", { ...fourth });
  await report(client, "stop", { ...fourth, released: true });
  await client.send("list cancelled jobs", "GET /queues/mail/jobs?state=cancelled");
  await client.send("counts", "GET /queues/mail");
}

export async function jobOrder(client: Client): Promise<void> {
  await client.send("pause", "PUT /queues/work", { lease: longLease, concurrency: 0 });
  await client.send("add many", "POST /queues/work/jobs", {
    jobs: [
      { data: "a1", group: "a" },
      { data: "a2", group: "a" },
      { data: "b1", group: "b" },
      { data: "urgent", priority: 9, key: "u" },
    ],
  });
  await client.send("add many, one of them refused", "POST /queues/work/jobs", { jobs: [{ data: 0, key: "u" }] });
  await client.send("claim from a paused queue", "POST /queues/work/claims", { max: 10 });
  const page = await client.send("first page", "GET /queues/work/jobs?state=waiting&limit=3");
  await client.send("second page", `GET /queues/work/jobs?state=waiting&cursor=${textIn(page.body, "cursor")}`);
  const settings = { lease: longLease, attempts: 5, concurrency: 10, perGroup: 1, startWithin: 86_400, push: null };
  await client.send("all settings", "PUT /queues/work", settings);
  const urgent = await claim(client, "highest priority first", "work");
  const groups = await claim(client, "one job of each group", "work", 2);
  await client.send("claim while the groups are busy", "POST /queues/work/claims", { max: 10 });
  await client.send("list running jobs", "GET /queues/work/jobs?state=running");
  await report(client, "many reports", ...[...urgent, ...groups].map((one) => ({ ...one, done: null })));
  await claim(client, "next job of the group", "work");
  await client.send("counts", "GET /queues/work");
  await client.send("push to a private address", "PUT /queues/pushed", { push: { url: "http://127.0.0.1:1/" } });
}

export async function waitingJobs(client: Client): Promise<void> {
  await client.send("configure", "PUT /queues/mail", { lease: longLease });
  const id = await add(client, "add", "mail", { data: 1 });
  const [first] = await claim(client, "claim", "mail");
  await report(client, "snooze", { ...first, snoozed: 86_400 });
  await client.send("read a snoozed job", `GET /jobs/${id}`);
  await client.send("promote", `POST /jobs/${id}/promote`);
  const [second] = await claim(client, "claim again", "mail");
  await report(client, "write with a ttl", {
    ...second,
    done: 1,
    writes: [{ put: { key: "a", value: "", ttl: 900 } }],
  });
  await client.send("promote a finished job", `POST /jobs/${id}/promote`);
  const steps = { approval: { event: "approved", within: 1, otherwise: "no" } };
  await client.send("define", "PUT /workflows/review", { steps });
  const { body } = await client.send("start", "POST /workflows/review/runs", {});
  await client.send("a step that has timed out", `GET /runs/${textIn(body, "id")}?wait=60`);
}
