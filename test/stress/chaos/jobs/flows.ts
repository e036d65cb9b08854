/** Workflows and schedules in `npm run chaos -- --mode jobs`: their definitions, their handler, and J5, J7 and J8. */
import { isDeepStrictEqual } from "node:util";
import { Synod, type RunningJob, type RunShown, type StepData } from "../../../../src/client/index.ts";
import { eventually } from "../../../support/processes/gateway.ts";
import { pause } from "../clients/pause.ts";
import type { Finding } from "../judge/finding.ts";
import { holdsFor, type Stored } from "./judge.ts";
import { call, listAll } from "./requests.ts";

export const stepQueue = "steps";
/** Their jitter spreads them over each minute. No worker takes their jobs. */
const schedules = Array.from({ length: 30 }, (_, at) => `tick${at}`);
const minuteMs = 60_000;
/** How late a healthy cluster may be with a planned time. */
const lateMs = 30_000;

const partsOf = (input: number): readonly number[] => Array.from({ length: input % 7 }, (_, at) => input + at);

export async function doStep({ data }: RunningJob): Promise<unknown> {
  const { step, input, item, index, results } = data as StepData<number, number>;
  if (step === "split") return { parts: partsOf(input) };
  if (step === "merge") return results["square"];
  // Later parts end first.
  await pause(600 - 100 * index);
  return item * item;
}

/** @returns a time at which all schedules exist. */
export async function defineFlows(url: string): Promise<number> {
  const queue = stepQueue;
  const steps = { split: { queue }, square: { queue, each: "split.parts" }, merge: { queue, after: ["square"] } };
  await call("PUT", `${url}/queues/${queue}`, { lease: 5, attempts: 100 });
  await call("PUT", `${url}/workflows/squares`, { steps });
  const settings = { cron: "* * * * *", zone: "UTC", missed: "all", jitter: 59, job: { queue: "ticks" } };
  for (const name of schedules) await call("PUT", `${url}/schedules/${name}`, settings);
  return Date.now();
}

/** @returns the ids of the runs. The input of each is its index. */
export async function startRuns(
  urls: readonly string[],
  pauseMs: number,
  isOver: () => boolean,
): Promise<readonly string[]> {
  const ids: string[] = [];
  for (let input = 0; !isOver(); input += 1) {
    const url = `${urls[input % urls.length]}/workflows/squares/runs`;
    ids.push((await call<RunShown>("POST", url, { input, key: `run-${input}` })).id);
    await pause(pauseMs);
  }
  return ids;
}

/** Waits for the runs, and for the planned times up to now. In a short run it waits for the first one. */
export async function judgeFlows(
  url: string,
  ids: readonly string[],
  scheduledFrom: number,
): Promise<readonly Finding[]> {
  const synod = new Synod(url);
  const signal = AbortSignal.timeout(5 * minuteMs);
  const runs: (RunShown & { readonly input: number })[] = [];
  for (const [input, id] of ids.entries()) {
    const run = synod.run(id);
    runs.push({ ...(await run.ended({ signal }).catch(async () => run.get())), input });
  }
  const planned = await plannedKeys(url, scheduledFrom);
  let started = new Map<string, readonly Stored[]>();
  const hasAll = async (): Promise<true | null> => {
    started = Map.groupBy(await listAll<Stored>(`${url}/queues/ticks`, "jobs"), ({ key }) => key);
    return planned.every((key) => started.has(key)) ? true : null;
  };
  await eventually("the planned times", hasAll, 2 * minuteMs + lateMs).catch(() => undefined);
  for (const name of schedules) await synod.schedule(name).delete();
  const listed = await listAll<RunShown>(`${url}/workflows/squares`, "runs");
  return [
    holdsFor("each key has one run", listed, ({ id }) => ids.includes(id)),
    holdsFor(
      "every run is done, and its merge got all parts in order (J5, J7)",
      runs,
      ({ state, steps, input }) =>
        state === "done" &&
        isDeepStrictEqual(
          steps["merge"]?.result,
          partsOf(input).map((one) => one * one),
        ),
    ),
    holdsFor("each planned time has one job (J8)", planned, (key) => started.get(key)?.length === 1),
  ];
}

async function plannedKeys(url: string, from: number): Promise<readonly string[]> {
  const first = Math.ceil(from / minuteMs) * minuteMs;
  const until = Math.max(Date.now(), first + minuteMs / 4);
  const keys: string[] = [];
  for (const name of schedules) {
    const { offset } = await call<{ offset: number }>("GET", `${url}/schedules/${name}`);
    for (let at = first; at + offset * 1000 <= until; at += minuteMs)
      keys.push(`${name}@${new Date(at).toISOString().replace(".000", "")}`);
  }
  return keys;
}
