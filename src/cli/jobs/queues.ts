/** `synod queue`: shows, changes and repairs job queues. The server validates the settings. */
import { setTimeout as sleep } from "node:timers/promises";
import type { QueueClient, QueueSettings } from "../../client/index.ts";
import type { QueuePageJson } from "../../client/json-types.ts";
import { readPages } from "../../client/transport/reads.ts";
import { command, type Invocation } from "../command.ts";
import { UsageError } from "../../program/errors.ts";
import { readChoice, readInteger, readNumber } from "../flags.ts";
import {
  alwaysJson,
  clientOf,
  connectionFlags,
  connectionNotes,
  explained,
  line,
  transportOf,
} from "../verbs/client.ts";
import { jsonIn } from "../verbs/json-input.ts";
import { noteFiltering } from "../verbs/filtered.ts";
import { checkForm, printEach, printResponse, verbsOf } from "../verbs/verbs.ts";
import { withAllData } from "./all-data.ts";

const forms = [
  "list [--ages]",
  "get NAME",
  "set NAME [SETTINGS] [--lease SECONDS] [--attempt-timeout SECONDS] [--attempts N] [--backoff SECONDS] [--concurrency N] [--per-group N] [--ordered true|false] [--rate N/SECONDS] [--rate-per-group N/SECONDS]",
  "pause NAME",
  "resume NAME",
  "jobs NAME [--state STATE] [--newest]",
  "find NAME KEY",
  "retry NAME [--state dead|cancelled]",
  "clear NAME --state STATE",
  "delete NAME",
];

const states = ["waiting", "running", "done", "dead", "cancelled"] as const;
const booleans = ["true", "false"] as const;

const flags = {
  state: { value: "STATE", about: states.join(", "), offers: states },
  newest: { about: "list the newest job first" },
  ages: { about: "add since when the oldest ready job of each queue has waited" },
  lease: { value: "SECONDS", about: "for which a worker may be silent" },
  "attempt-timeout": { value: "SECONDS", about: "after which an attempt fails, or none" },
  attempts: { value: "N", about: "after so many failures a job is dead" },
  backoff: { value: "SECONDS", about: "the pause after the first failure, which then doubles" },
  concurrency: { value: "N", about: "jobs at the same time, or none" },
  "per-group": { value: "N", about: "the same for each group" },
  ordered: {
    value: "true|false",
    about: "with --per-group 1, whether a job that waits for its next attempt holds its group up",
    offers: booleans,
  },
  rate: { value: "N/SECONDS", about: "attempts that may start in any period, as 10/60, or none" },
  "rate-per-group": { value: "N/SECONDS", about: "the same for each group" },
  ...alwaysJson,
  ...connectionFlags,
};

const pushExample = `'{"push":{"url":"https://app.example/jobs","secret":"whsec_..."}}'`;

type Values = Invocation<keyof typeof flags>["values"];

export const queue = command({
  name: "queue",
  about: "show, change, pause or repair a job queue",
  usage: ["list|get|set|pause|...", ...forms],
  verbs: verbsOf(forms),
  words: [1, Infinity],
  flags,
  notes: `set keeps the settings that it does not name. SETTINGS is JSON, as for PATCH /queues/NAME.
To push jobs to a URL, set ${pushExample}. Synod first tests a new URL with a request that has no job.
retry, clear and delete wait until all jobs are changed. Synod continues if the command is ended.
get, list and jobs say in "waiting" why jobs wait.
find has the exit code 1 if no job has the key.
${connectionNotes}`,
  run: async (invocation) =>
    explained(async () => {
      const { values, words } = invocation;
      const [verb, name = "", argument] = words;
      checkForm("queue", forms, invocation);
      if (verb === "list") await noteFiltering(values, "jobs");
      if (invocation.switches.has("ages")) {
        const pages = readPages<QueuePageJson>(transportOf(values), "/queues", {}, { ages: true });
        return printEach(pages, (page) => page.queues.map(line).join(""));
      }
      if (verb === "list") return printEach(clientOf(values).queues());
      const named = clientOf(values, verb === "get" || verb === "jobs" || verb === "find" ? "never" : "always").queue(
        name,
      );
      const state = readChoice("--state", values.state, states);
      if (verb === "get" || verb === "pause" || verb === "resume") return printResponse(await named[verb]());
      if (verb === "set") return printResponse(await named.update(settingsOf(argument, values)));
      if (verb === "jobs") {
        const order = invocation.switches.has("newest") ? "newest" : "oldest";
        return printEach(withAllData(clientOf(values), named.jobs(state ?? "waiting", { order })));
      }
      if (verb === "find") return named.find(argument ?? "").then((found) => printResponse(found, found !== null));
      if (verb === "delete") return finish(named, await named.delete());
      if (verb === "retry")
        return finish(named, await named.retry(readChoice("--state", values.state, ["dead", "cancelled"])));
      if (state === undefined) throw new UsageError(`--state is needed: one of ${states.join(", ")}`);
      return finish(named, await named.clear(state));
    }),
});

const pollMs = 500;

async function finish(named: QueueClient, change: Awaited<ReturnType<QueueClient["delete"]>>): Promise<number> {
  for (let { finished } = change; !finished; finished = (await named.get()).pending?.length === 0) await sleep(pollMs);
  return printResponse({ ...change, finished: true });
}

function settingsOf(json: string | undefined, values: Values): QueueSettings {
  const given = jsonIn("SETTINGS", json ?? "{}");
  if (typeof given !== "object" || given === null || Array.isArray(given))
    throw new UsageError(`SETTINGS must be a JSON object, as '{"lease":60}'`);
  if ("push" in given && typeof given.push === "string")
    throw new UsageError(`push must be an object, as in ${pushExample}`);
  const orNone = <Value>(name: keyof Values, read: (flag: string, text: string | undefined) => Value): Value | null =>
    values[name]?.trim().toLowerCase() === "none" ? null : read(`--${name}`, values[name]);
  const delay = readNumber("--backoff", values.backoff);
  const ordered = readChoice("--ordered", values.ordered, booleans);
  const named = Object.entries({
    lease: readInteger("--lease", values.lease),
    timeout: orNone("attempt-timeout", readInteger),
    attempts: readInteger("--attempts", values.attempts),
    backoff: delay === undefined ? undefined : { delay },
    concurrency: orNone("concurrency", readInteger),
    perGroup: orNone("per-group", readInteger),
    ordered: ordered === undefined ? undefined : ordered === "true",
    rate: orNone("rate", readRate),
    ratePerGroup: orNone("rate-per-group", readRate),
  }).filter(([, value]) => value !== undefined);
  if (json === undefined && named.length === 0) throw new UsageError("set needs a setting, as --concurrency 4");
  return { ...given, ...Object.fromEntries(named) };
}

function readRate(flag: string, text: string | undefined): QueueSettings["rate"] {
  if (text === undefined) return undefined;
  const [, jobs, per] = /^(\d+)\/(\d+)$/.exec(text.trim()) ?? [];
  if (jobs === undefined) throw new UsageError(`${flag} must be jobs/seconds, as 10/60, or none, not "${text}"`);
  return { jobs: Number(jobs), per: Number(per) };
}
