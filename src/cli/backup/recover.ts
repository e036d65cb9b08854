/** `synod recover`: recovers namespaces that have lost a majority of their regions. The steps are in `recovery/`. */
import { existsSync } from "node:fs";
import type { Archive } from "../../backup/archive.ts";
import { systemNamespace } from "../../support/names/system-namespace.ts";
import { command } from "../command.ts";
import { connectionFlags, connectionNotes } from "../verbs/client.ts";
import { CommandError, UsageError } from "../../program/errors.ts";
import { readChoice } from "../flags.ts";
import { askLine } from "../input.ts";
import { counted } from "../progress.ts";
import { newest, noBackup, type Backup } from "./choose.ts";
import { rescueDirectory } from "./directory.ts";
import { jobsFlag, namespaceIn } from "./order.ts";
import { describePlan, jsonOfPlan } from "./recovery/plan.ts";
import { recoverNamespaces } from "./recovery/procedure.ts";
import { openSources } from "./recovery/sources.ts";
import { inSession, type BackupSession } from "./session.ts";

export const recover = command({
  name: "recover",
  about: "recover all namespaces that have lost their majority",
  usage: ["DIR", "DIR [--stored] [--yes] [--namespace NAME] [--backup NAMESPACE/NAME]"],
  words: [0, 1],
  flags: {
    stored: { about: "also use the scheduled backups in the deployment's bucket" },
    backup: {
      value: "NAMESPACE/NAME,...",
      about: "recover these namespaces from these backups, even if a survivor has newer data",
      list: true,
    },
    jobs: jobsFlag,
    yes: { about: "carry out the plan without asking" },
    json: { about: "print one line of JSON for each plan and each result" },
    ...connectionFlags,
    namespace: { value: "NAME", about: "only this namespace (all of them)" },
  },
  notes: `It saves the surviving replicas in DIR, compares them with the backups there, prints a plan, and asks.
After an interruption, run it again with the same DIR. It needs the root token.
Without DIR, or if DIR is read-only or a single backup, it keeps the survivors in ./${rescueDirectory}.
${connectionNotes}`,
  run: async (invocation) =>
    inSession(invocation, async (session) => {
      const { values, switches, words } = invocation;
      if ((words[0] ?? "") === "" && !switches.has("stored"))
        throw new UsageError("give the directory of your backups, or a new one: synod recover DIR");
      const directory = words[0] || undefined;
      const sources = await openSources(session, directory, switches.has("stored"));
      const saved = await Promise.all(sources.archives.map(async (archive) => archive.namespaces()));
      let hasSources = saved.flat().length > 0;
      const working = await recoverNamespaces(session, {
        ...sources,
        only: values.namespace ?? null,
        named: await namedBackups(session, sources.archives, values.backup?.split(",") ?? [], values.namespace),
        pausesJobs: readChoice("--jobs", values.jobs, jobsFlag.offers) === "pause",
        async approve(plans) {
          hasSources = true;
          for (const plan of plans) session.report(describePlan(plan), jsonOfPlan(plan));
          return switches.has("yes") || isConfirmed(`Recover ${counted(plans.length, "namespace")}?`, session.signal);
        },
      });
      if (session.exitCode !== 0) return;
      if (!hasSources) {
        const warning = `nothing was recovered, and ${directory ?? "the bucket"} has no backups. Check its name`;
        const isMissing = directory !== undefined && !existsSync(directory);
        if (isMissing || working.every((name) => name === systemNamespace)) throw new CommandError(warning);
        session.note(warning);
      }
      const untouched = working.length === 0 ? "" : ` ${counted(working.length, "namespace")} needed no recovery.`;
      const text = `Every namespace that was found is working.${untouched}`;
      session.report(text, { state: "working", untouched: working });
    }),
});

/** @param only the namespace of `--namespace`. @returns by namespace, the backups that `--backup` names. */
async function namedBackups(
  session: BackupSession,
  archives: readonly Archive[],
  labels: readonly string[],
  only: string | undefined,
): Promise<ReadonlyMap<string, Backup>> {
  const named = new Map<string, Backup>();
  for (const label of labels) {
    const namespace = namespaceIn(label) ?? only;
    if (namespace === undefined) throw new UsageError("--backup needs NAMESPACE/NAME, as synod backup list prints it");
    if (namespace !== (only ?? namespace) || named.has(namespace))
      throw new UsageError(`--backup ${label}: a namespace is recovered from one backup of its own`);
    const found = await Promise.all(archives.map(async (archive) => newest(session, archive, namespace, label)));
    const backup = found.find((one) => one !== null);
    if (backup === undefined) throw noBackup(namespace, label);
    named.set(namespace, backup);
  }
  return named;
}

/** Asks a yes-or-no question on standard input. The end of the input counts as no. */
async function isConfirmed(question: string, signal: AbortSignal): Promise<boolean> {
  return /^y(es)?$/i.test(await askLine(`${question} [y/N] `, signal));
}
