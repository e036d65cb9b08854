/** Clients of workflows and schedules in the simulator: they start, approve, cancel and retry runs, change the workflow, and pause a schedule. */
import { json } from "../actors/api/answers.ts";
import type { ApiDriver, Sent } from "../actors/api/driver.ts";
import { retryUntilDone } from "./queue-clients.ts";

const queue = "steps";
export const tolerated = 1;
export const sleepSeconds = 2;
export const deadlineSeconds = 40;
/** Large enough to be stored once for all jobs of a run. */
export const runInput = "x".repeat(1100);

/** Versions alternate between two names of the last step, so a job shows which version it belongs to. */
export const mergeOf = (version: number): string => `merge${version % 2}`;

function definition(version: number): Sent {
  const steps = {
    split: { queue },
    encode: { queue, each: "split.parts", tolerate: tolerated },
    rest: { sleep: sleepSeconds, after: ["split"] },
    review: { event: "approved", within: 30 },
    [mergeOf(version)]: { queue, after: ["encode", "rest", "review"] },
    extra: { queue, if: "split.wrote" },
    discard: { queue, onFailure: true, after: ["encode"] },
    clean: { queue, onFailure: true, after: ["split", "discard"] },
  };
  return { method: "PUT", path: "/workflows/film", body: { steps, deadline: deadlineSeconds } };
}

/** Every schedule runs once a minute. The jitter spreads them over the fault phase. */
export const schedules = { all1: "all", all2: "all", latest1: "latest", latest2: "latest" } as const;
export const jitterSeconds = 25;

/** The interval of the schedule `tick`, which clients pause, resume and start. */
export const tickSeconds = 12;

const schedule = (name: string, missed: string, data: number): Sent => ({
  method: "PUT",
  path: `/schedules/${name}`,
  body: { cron: "* * * * *", zone: "UTC", missed, jitter: jitterSeconds, job: { queue, data } },
});

export async function defineFlows(api: ApiDriver): Promise<void> {
  await retryUntilDone(api, "operator", definition(1));
  const tick = { every: tickSeconds, missed: "all", job: { queue } };
  await retryUntilDone(api, "operator", { method: "PUT", path: "/schedules/tick", body: tick });
  for (const [name, missed] of Object.entries(schedules))
    await retryUntilDone(api, "operator", schedule(name, missed, 0));
}

export async function deleteSchedules(api: ApiDriver): Promise<void> {
  for (const name of [...Object.keys(schedules), "tick"]) {
    await retryUntilDone(api, "operator", { method: "GET", path: `/schedules/${name}` });
    await retryUntilDone(api, "operator", { method: "DELETE", path: `/schedules/${name}`, key: `delete-${name}` });
  }
}

export async function startRuns(api: ApiDriver, client: string): Promise<void> {
  const { rng } = api;
  const ids: string[] = [];
  const send = async (method: Sent["method"], path: string, body?: object) =>
    api.call(client, { method, path, body, ...api.named(client) });
  while (api.running) {
    const key = api.mark(client);
    for (let copies = rng.whole(1, 2); copies > 0; copies -= 1) {
      const { id } = json((await send("POST", "/workflows/film/runs", { key, input: runInput })).body);
      if (typeof id === "string") ids.push(id);
    }
    if (rng.chance(0.5)) await api.call(client, definition(rng.whole(1, 2)));
    // Changing the job's data must not move a planned time.
    if (rng.chance(0.7)) await api.call(client, schedule("all1", "all", rng.whole(1, 1000)));
    await send("POST", `/schedules/tick/${rng.pick(["pause", "resume", "resume", "start"])}`);
    await api.pause(rng.between(1_000, 12_000));
    if (ids.length === 0) continue;
    if (rng.chance(0.9)) await send("POST", `/runs/${ids.at(-1)}/events/approved`, {});
    if (rng.chance(0.2)) await send("DELETE", `/runs/${ids.at(-1)}?clean-up=false`);
    if (rng.chance(0.5)) await send("POST", `/runs/${rng.pick(ids)}/retry`, {});
  }
}

/** Cancels and retries one run at a time until it is done, so that many results arrive late. */
export async function repairRuns(api: ApiDriver, client: string): Promise<void> {
  const { rng } = api;
  const send = async (method: Sent["method"], path: string, body?: object) =>
    json((await api.call(client, { method, path, body, ...api.named(client) })).body);
  while (api.running) {
    const { id } = await send("POST", "/workflows/film/runs", { key: api.mark(client), input: runInput });
    while (api.running) {
      await api.pause(rng.between(100, 1_500));
      if (typeof id !== "string") break;
      await send("POST", `/runs/${id}/events/approved`, {});
      if (rng.chance(0.4) && (await send("DELETE", `/runs/${id}?clean-up=false`))["state"] === "done") break;
      await send("POST", `/runs/${id}/retry`, { force: true });
    }
  }
}
