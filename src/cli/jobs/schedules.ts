/** `synod schedule`: sets, shows, pauses, starts and deletes schedules. The server validates the pattern, the zone and the policies. */
import type { ScheduleSettings } from "../../client/index.ts";
import { command, type Invocation } from "../command.ts";
import { UsageError } from "../../program/errors.ts";
import { readInteger } from "../flags.ts";
import { alwaysJson, clientOf, connectionFlags, connectionNotes, explained } from "../verbs/client.ts";
import { valueIn } from "../verbs/json-input.ts";
import { noteFiltering } from "../verbs/filtered.ts";
import { checkForm, printResponse, printEach, verbsOf } from "../verbs/verbs.ts";
import { cleanUpFlags, cleanUpIn } from "./clean-up-flags.ts";

const forms = [
  "put NAME [CRON] --zone ZONE|--every SECONDS --queue NAME|--workflow NAME [--data DATA] [--missed HOW] [--overlap HOW] [--clean-up|--no-clean-up] [--jitter SECONDS]",
  "get NAME [--next N]",
  "pause NAME",
  "resume NAME",
  "start NAME",
  "delete NAME",
  "list",
];

const flags = {
  zone: { value: "ZONE", about: "the time zone of the pattern, such as Europe/Berlin or UTC" },
  every: { value: "SECONDS", about: "instead of a pattern: the time between starts" },
  queue: { value: "NAME", about: "add a job to this queue" },
  workflow: { value: "NAME", about: "start a run of this workflow" },
  data: { value: "DATA", about: "the job's data or the run's input, as JSON" },
  missed: { value: "HOW", about: "after an outage: latest (default), skip or all", offers: ["latest", "skip", "all"] },
  overlap: {
    value: "HOW",
    about: "if the last one has not ended: allow (default), skip or replace",
    offers: ["allow", "skip", "replace"],
  },
  ...cleanUpFlags,
  jitter: { value: "SECONDS", about: "delay each start by a fixed part of this time (0)" },
  next: { value: "N", about: "how many planned times to show (5)" },
  ...alwaysJson,
  ...connectionFlags,
};

export const schedule = command({
  name: "schedule",
  about: "start jobs or workflows at the times of a cron pattern, or at an interval",
  usage: ["put|get|pause|...", ...forms],
  verbs: verbsOf(forms),
  words: [1, Infinity],
  flags,
  notes: `Example: synod schedule put nightly '30 2 * * *' --zone Europe/Berlin --queue reports
start adds the job or run now, also while the schedule is paused.
--overlap replace needs --clean-up or --no-clean-up if the workflow has a clean-up.
${connectionNotes}`,
  run: async (invocation) =>
    explained(async () => {
      const { values, words } = invocation;
      const [verb, name = "", cron] = words;
      if (verb === "put" && words.length > 3) throw new UsageError("put the cron pattern in quotes, as '30 2 * * *'");
      checkForm("schedule", forms, invocation);
      if (verb === "list") await noteFiltering(values, "jobs");
      if (verb === "list") return printEach(clientOf(values).schedules());
      const named = clientOf(values, verb === "start" ? "same-store" : "never").schedule(name);
      if (verb === "get") return printResponse(await named.get({ next: readInteger("--next", values.next) }));
      if (verb === "pause" || verb === "resume" || verb === "start") return printResponse(await named[verb]());
      return printResponse(await (verb === "put" ? named.put(settingsOf(cron, invocation)) : named.delete()));
    }),
});

function settingsOf(cron: string | undefined, { values, switches }: Invocation<keyof typeof flags>): ScheduleSettings {
  const { zone, queue, workflow, missed, overlap } = values;
  const every = readInteger("--every", values.every);
  if ((cron === undefined) === (every === undefined))
    throw new UsageError("either a cron pattern or --every is needed");
  if (cron !== undefined && zone === undefined && !/^\s*((CRON_)?TZ=|@every)/i.test(cron)) {
    throw new UsageError("--zone is needed, as Europe/Berlin or UTC");
  }
  if ((queue === undefined) === (workflow === undefined))
    throw new UsageError("either --queue or --workflow is needed");
  const data = valueIn(values.data);
  const target = queue === undefined ? { run: { workflow, input: data } } : { job: { queue, data } };
  return {
    cron,
    every,
    zone,
    missed,
    overlap,
    cleanUp: cleanUpIn(switches),
    jitter: readInteger("--jitter", values.jitter),
    ...target,
  } as ScheduleSettings;
}
