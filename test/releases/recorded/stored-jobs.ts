/** Writes and reads jobs in every state, runs, schedules, and the agents and checks of the registry. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "./client.ts";
import { listIn, memberOf, numberIn, textIn, type Json } from "./json.ts";
import { hostChecks } from "./requests/hosts.ts";
import { add, claim, longLease, report, type Attempt } from "./requests/jobs.ts";
import { defineVideo, leapDay } from "./requests/workflows.ts";
import { checkedPort } from "./stored-kinds.ts";

const states = ["waiting", "running", "done", "dead", "cancelled"] as const;

/** Larger than the values that are stored in the row of their key. */
const large = { digits: "0123456789".repeat(500) };

const everyMinute = { cron: "* * * * *", zone: "UTC", job: { queue: "reports", data: "tick" } };

/** @param firing the plan of a schedule that must fire once. */
export async function writeJobs(client: Client, firing: object = everyMinute): Promise<void> {
  await client.send("configure", "PUT /queues/mail", { lease: longLease, attempts: 3, perGroup: 1 });
  const reports = {
    done: { done: large },
    dead: { failed: { message: "unknown user", retry: false } },
    paused: { failed: { message: "busy", after: 86_400 } },
    running: { progress: 0.5, checkpoint: large },
    cancelling: {},
  };
  for (const [key, fields] of Object.entries(reports)) {
    const id = await add(client, `add ${key}`, "mail", { key, group: key, data: { key, large } });
    const [attempt] = await claim(client, `claim ${key}`, "mail");
    await report(client, `report ${key}`, { ...attempt, ...fields });
    if (key === "cancelling") await client.send("cancel a running job", `DELETE /jobs/${id}`);
  }
  await client.send("cancel", `DELETE /jobs/${await add(client, "add cancelled", "mail", { key: "cancelled" })}`);
  await client.send("add waiting", "POST /queues/mail/jobs", {
    jobs: [
      { key: "delayed", delay: 86_400 },
      { key: "behind", group: "running" },
      { key: "ready", data: 1 },
      { key: "urgent", priority: 9 },
    ],
  });
  const push = { url: `http://127.0.0.1:${checkedPort}/`, headers: { Authorization: "Bearer test" }, timeout: 60 };
  await client.send("push", "PUT /queues/pushed", { push });

  await defineVideo(client);
  await client.send("start", "POST /workflows/video/runs", { key: "half-done", input: large });
  const [slice] = await claim(client, "claim slice", "slice");
  await report(client, "end slice", { ...slice, done: { parts: ["a", "b", "c"] } });
  const [part] = await claim(client, "claim parts", "encode", 2);
  await report(client, "end a part", { ...part, done: "A" });
  const other = await client.send("start another", "POST /workflows/video/runs", { key: "cancelled" });
  await client.send("cancel a run", `DELETE /runs/${textIn(other.body, "id")}`);

  // The schedule has started a job, and is then due much later.
  await client.send("configure reports", "PUT /queues/reports", { lease: longLease });
  await client.send("schedule", "PUT /schedules/reports", firing);
  await client.send("planned job", "POST /queues/reports/claims", { wait: 60 });
  await client.until("GET /schedules/reports", (body) => numberIn(body, "started") >= 1);
  await client.send("reschedule", "PUT /schedules/reports", { ...everyMinute, ...leapDay });
  await client.send("schedule runs", "PUT /schedules/films", { ...leapDay, run: { workflow: "video" }, jitter: 60 });
}

const attemptOf = (job: Json): Attempt => ({ id: textIn(job, "id"), token: numberIn(job, "token") });

export async function readJobs(client: Client): Promise<void> {
  const get = async (path: string): Promise<Json> => (await client.send(path, `GET ${path}`)).body;
  for (const path of ["/queues/mail", "/queues/pushed", "/schedules", "/schedules/reports", "/workflows/video"]) {
    await get(path);
  }
  const running: Attempt[] = [];
  for (const state of states) {
    const jobs = listIn(await get(`/queues/mail/jobs?state=${state}`), "jobs");
    for (const job of jobs) await get(`/jobs/${textIn(job, "id")}`);
    if (state === "running") running.push(...jobs.map(attemptOf));
  }
  await get("/workflows/video/runs?state=cancelled");
  const run = textIn(listIn(await get("/workflows/video/runs?state=running"), "runs")[0] ?? null, "id");
  await get(`/runs/${run}`);
  await get(`/runs/${run}/steps/encode`);
  const parts = listIn(await get("/queues/encode/jobs?state=running"), "jobs").map(attemptOf);

  await add(client, "a stored key", "mail", { key: "ready", data: 1 });
  await add(client, "a stored key with other data", "mail", { key: "ready", data: 2 });
  await claim(client, "claim in the stored order", "mail", 2);
  await report(client, "stored attempts are valid", ...running);
  await report(client, "end the stored attempts", ...running.map((attempt) => ({ ...attempt, done: 1 })));
  await claim(client, "claim the next job of a group", "mail");

  parts.push(...(await claim(client, "claim the last part", "encode")));
  await report(client, "end the parts", ...parts.map((attempt) => ({ ...attempt, done: attempt.id })));
  const [merge] = await claim(client, "claim the next step", "merge");
  await report(client, "end the next step", { ...merge, done: "film" });
  await client.send("end the run", `POST /runs/${run}/events/approved`);

  const pushed = await add(client, "add a job to push", "pushed", {});
  await client.send("the job is pushed", `GET /jobs/${pushed}?wait=60`);
}

/** Leaves a schedule and a sleeping run that are due within a second. The caller must stop Synod at once. */
export async function writeTimers(client: Client): Promise<void> {
  await client.send("define", "PUT /workflows/pause", {
    steps: { pause: { sleep: 1 }, next: { queue: "woken", after: ["pause"] } },
  });
  await sleep((120_000 - 700 - (Date.now() % 60_000)) % 60_000);
  await client.send("schedule", "PUT /schedules/due", everyMinute);
  await client.send("start", "POST /workflows/pause/runs", {});
}

/** The timers fire in any order, so the ids of their jobs vary. */
export async function readTimers(client: Client): Promise<readonly (readonly [string, Json])[]> {
  const claimed = async (queue: string): Promise<Json> => {
    const { body } = await client.send(queue, `POST /queues/${queue}/claims`, { wait: 60 });
    return listIn(body, "jobs")[0] ?? null;
  };
  const [planned, woken] = await Promise.all([claimed("reports"), claimed("woken")]);
  return [
    ["a schedule that was due", { key: textIn(planned, "key") }],
    ["a run that slept", { data: memberOf(woken, "data") }],
  ];
}

export async function writeAgents(client: Client): Promise<void> {
  for (const [at, host] of ["host-1", "host-2"].entries()) {
    await client.send(host, `PUT /agent/${host}/v1/agent/service/register`, {
      Name: "Orders.API",
      Address: `10.0.0.${at + 1}`,
      Check: { TTL: "86400s", Status: "passing" },
    });
  }
  await client.send("maintenance", "PUT /agent/host-2/v1/agent/maintenance?enable=true&reason=disk");
  const instance = { address: "127.0.0.1", port: 1, region: "wnam", checks: hostChecks.slice(1) };
  await client.send("host checks", "PUT /services/web/web-1", instance);
  const { body } = await client.send("list", "GET /nodes/synod/checks");
  const [id, version] = ["id", "version"].map((name) => textIn(listIn(body, "checks")[0] ?? null, name));
  await client.send("result", "POST /nodes/synod/results", {
    results: [{ instance: "web-1", id, version, status: "passing" }],
  });
}

export async function readAgents(client: Client): Promise<void> {
  const paths = ["/v1/health/service/Orders.API", "/agent/host-2/v1/agent/checks", "/v1/catalog/nodes"];
  for (const path of [...paths, "/services/web/web-1", "/nodes/synod/checks"]) await client.send(path, `GET ${path}`);
  await client.send("end of maintenance", "PUT /agent/host-2/v1/agent/maintenance?enable=false");
  await client.send("instances after maintenance", "GET /v1/health/service/Orders.API?passing");
}
