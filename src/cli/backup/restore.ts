/** `synod restore`: verifies backups, and then sends each to its namespace. */
import type { Archive } from "../../backup/archive.ts";
import { SynodError } from "../../client/index.ts";
import { limits } from "../../support/limits.ts";
import { systemNamespace } from "../../support/names/system-namespace.ts";
import { skippedAsDeleted } from "../../support/text/deletion.ts";
import { command } from "../command.ts";
import { connectionFlags, connectionNotes } from "../verbs/client.ts";
import { CommandError, UsageError } from "../../program/errors.ts";
import { asDamaged, newest, noBackup, sourceOf, type Backup } from "./choose.ts";
import { hasTokensOrMarks, isDeleted, marksInArchives } from "./deleted.ts";
import { replacedDirectory } from "./directory.ts";
import { verifyWithProgress } from "./inspect.ts";
import { describePlan } from "./recovery/plan.ts";
import { examine } from "./recovery/examine.ts";
import { supersedes } from "./recovery/history.ts";
import { recoverNamespaces } from "./recovery/procedure.ts";
import { lackedForSaving, restartUnsaved } from "./recovery/restart.ts";
import { chooseSource, collectSources, openSources, rescueDirectory } from "./recovery/sources.ts";
import { Replacement } from "./replacement.ts";
import { decisionParts, readPosition, sendBackup, type Position } from "./sending.ts";
import { inSession, labelOf, nullIfNotRoot, type BackupSession } from "./session.ts";

export const restore = command({
  name: "restore",
  about: "restore the newest backup in a directory",
  usage: ["DIR", "DIR|--stored [--all | --from NAMESPACE --backup NAME] [--replace] [--lost-majority]"],
  words: [0, 1],
  flags: {
    stored: { about: "use the scheduled backups in the deployment's bucket, instead of DIR" },
    all: { about: "restore every namespace that has a backup, and was not deleted" },
    from: { value: "NAMESPACE", about: "use the backups of this namespace" },
    backup: { value: "NAME", about: "use this backup instead of the newest" },
    replace: { about: "the namespace need not be empty, and loses all changes since the backup" },
    "lost-majority": { about: "first recover as synod recover --yes does, which prefers a newer survivor" },
    "no-tokens": { about: "do not restore API tokens" },
    json: { about: "print one line of JSON for each backup" },
    ...connectionFlags,
  },
  notes: `API tokens are restored only if the deployment has never had any. An unfinished restore can be run again.
DIR is one backup, or has backups at any depth. A backup returns to its own namespace, unless you name another.
A repeated --all skips the namespaces that it has restored, unless you add --replace.
--replace first saves the present data in ./${replacedDirectory}, and prints the command that brings it back. It warns if it
cannot save, or if the backup is of another deployment or namespace. On a terminal, it then waits ${limits.backup.warningMs / 1000} s for Ctrl-C.
With --lost-majority, --backup or another namespace in --from wins over a newer survivor. A namespace that still works
gets an ordinary restore, and --replace saves its data in ./${rescueDirectory}.
${connectionNotes}`,
  run: async (invocation) =>
    inSession(invocation, async (session) => {
      const { values, switches, words } = invocation;
      const isAll = switches.has("all");
      if (isAll && (values.namespace ?? values.from ?? values.backup) !== undefined)
        throw new UsageError(
          "--all restores the newest backup of each namespace: leave out --namespace, --from and --backup",
        );
      const archive = await session.archive(words[0]);
      const available = await archive.namespaces();
      if (available.length === 0) throw new CommandError("there is no backup");
      const [replace, lostMajority] = [switches.has("replace"), switches.has("lost-majority")];
      const sources = isAll
        ? available.toSorted().filter((one) => one !== systemNamespace)
        : [sourceOf(available, values.from, session.namespace, replace || lostMajority)];
      const wanted = sources.map((source) => ({ source, target: isAll ? source : (session.namespace ?? source) }));
      const withTokens = !switches.has("no-tokens") && wanted[0]?.target !== systemNamespace;
      const targets = wanted.map(({ target }) => target);
      const lacked = lostMajority ? await lackedForSaving(session, replace ? undefined : words[0], targets) : null;
      if (lacked !== null) session.note(`this restores only backups. Saving and recovering survivors needs ${lacked}`);
      const replacement = replace && lacked === null ? new Replacement(session, { lostMajority }) : null;
      const job = { session, archive, isAll, replace, replacement, lostMajority, lacked, only: values.backup };
      const working = lostMajority && lacked === null ? await recoverLost(job, words[0], wanted, withTokens) : null;
      const isLeft = (namespace: string): boolean => working?.includes(namespace) ?? true;
      const left = wanted.filter(({ target }) => isLeft(target));
      await restoreAll(job, left, withTokens && available.includes(systemNamespace) && isLeft(systemNamespace));
    }),
});

interface Job {
  readonly session: BackupSession;
  readonly archive: Archive;
  readonly isAll: boolean;
  readonly replace: boolean;
  /** Null without `--replace`, and if `lacked` is set. */
  readonly replacement: Replacement | null;
  readonly lostMajority: boolean;
  /** Why `--lost-majority` cannot save the surviving replicas, or null. If set, newer data is never replaced. */
  readonly lacked: string | null;
  /** The name of the backup that `--backup` selects. */
  readonly only: string | undefined;
}

/** The namespace whose backup is restored, and the namespace that it is restored into. */
interface Wanted {
  readonly source: string;
  readonly target: string;
}

/** @returns the namespaces that have not lost their majority. */
async function recoverLost(
  { session, archive, isAll, only }: Job,
  directory: string | undefined,
  wanted: readonly Wanted[],
  withTokens: boolean,
): Promise<readonly string[]> {
  const named = new Map<string, Backup>();
  for (const { source, target } of wanted.filter((one) => only !== undefined || one.source !== one.target)) {
    const found = await newest(session, archive, source, only);
    if (found === null) throw noBackup(source, only);
    named.set(target, found);
  }
  const targets = wanted.map(({ target }) => target);
  return recoverNamespaces(session, {
    ...(await openSources(session, directory, directory === undefined ? { bucket: archive } : { directory: archive })),
    only: isAll ? null : [...(withTokens ? [systemNamespace] : []), ...targets],
    withSystem: withTokens || targets.includes(systemNamespace),
    named,
    by: "restore",
    async approve(plans) {
      for (const plan of plans) session.note(describePlan(plan));
      return true;
    },
  });
}

async function restoreAll(job: Job, wanted: readonly Wanted[], withTokens: boolean): Promise<void> {
  const { session, archive, isAll, only } = job;
  const chosen = new Map<string, Backup>();
  const marks = isAll ? await marksInArchives([archive]) : null;
  for (const { source, target } of wanted) {
    if (marks !== null && (await isDeleted([archive], marks, source))) {
      session.note(skippedAsDeleted(source));
      continue;
    }
    const found = await newest(session, archive, source, only);
    if (found !== null) chosen.set(target, found);
    else if (isAll) await session.attempt(source, async () => Promise.reject(noBackup(source)));
    else throw noBackup(source, only);
  }
  const system = withTokens ? await newest(session, archive, systemNamespace) : null;
  // Y7: all backups are verified before anything is written.
  for (const one of [...chosen.values(), ...(system === null ? [] : [system])])
    await verifyWithProgress(session, one).catch(asDamaged(one.place));
  await job.replacement?.warnOfOtherHistories(chosen);
  for (const [target, one] of chosen) {
    const work = async (): Promise<void> => restoreOne(job, one, target).catch(withAdvice);
    await (isAll ? session.attemptUnlessDeleted(target, work) : session.attempt(target, work));
  }
  if (system === null || (!isAll && session.exitCode !== 0)) return;
  if (job.lacked === null && !(await hasTokensOrMarks(system))) return;
  await session.attempt("API tokens", async () => restoreTokens(job, system));
}

function withAdvice(error: unknown): never {
  if (!SynodError.is(error, "namespace-not-empty")) throw error;
  throw new CommandError(`${error.message}, so nothing was restored. --replace deletes them, and restores the backup`);
}

const skip = (session: BackupSession, { place }: Backup, cause: string): void =>
  session.report(`${labelOf(place)}  not restored: ${cause}`, { ...place, state: "skipped", cause });

/** Restores the API tokens. Y10: `--replace` never applies to them, because that would revive revoked tokens. */
async function restoreTokens(job: Job, system: Backup): Promise<void> {
  const intoEmpty = { ...job, replace: false, replacement: null, lostMajority: false };
  await restoreOne(intoEmpty, system, systemNamespace).catch((error: unknown) => {
    const hasOwn = SynodError.is(error, "namespace-not-empty");
    if (!hasOwn) nullIfNotRoot(error);
    const cause = hasOwn
      ? "this deployment has had API tokens of its own, which stay"
      : "only the root token can restore API tokens";
    skip(job.session, system, cause);
  });
}

/** Y14: true if `synod recover` has already restored this backup's data or newer data, so the backup is skipped. */
function isSuperseded({ lostMajority, only }: Job, source: Backup, { last }: Position, target: string): boolean {
  const { place, manifest } = source;
  if (last?.by !== "recover" || only !== undefined || place.namespace !== target) return false;
  return supersedes(last, manifest) && (lostMajority || (manifest.replica !== null && !supersedes(manifest, last)));
}

async function restoreOne(job: Job, source: Backup, target: string): Promise<void> {
  const { session, isAll, replace, lostMajority, lacked } = job;
  const { manifest } = source;
  const position = await readPosition(session, target);
  const { last } = position;
  if (isSuperseded(job, source, position, target)) {
    const advice = replace ? ". --backup NAME restores this backup nevertheless" : "";
    return skip(session, source, `${target} was recovered with the data of revision ${last?.revision}${advice}`);
  }
  const isFinished = last?.revision === manifest.revision && last.time === manifest.time;
  const finished = `${target} was restored from this backup already`;
  if (isFinished && isAll && !replace) return skip(session, source, finished);
  const { closed, revision } =
    lacked === null
      ? { closed: false, revision: position.revision }
      : await restartUnsaved(session, { source, target, replace, lacked });
  if (lostMajority && !closed) session.note(`${target} has not lost its majority, so it keeps its acceptors`);
  await job.replacement?.savePresentData(target, { isRepeated: isFinished });
  const decisions = manifest.replica === null ? [source] : await withOtherDecisions(job, source);
  await sendBackup(session, { by: "restore", source, target, replace, decisions }).catch(async (error: unknown) => {
    if (!SynodError.is(error, "namespace-not-empty")) throw error;
    if (isFinished && lostMajority) return skip(session, source, finished);
    if (isFinished && target !== systemNamespace)
      throw new CommandError(`${finished}, so nothing was restored. --replace drops all changes since`);
    if (!isAll || !lostMajority) throw error;
    const present = lacked === null ? (await examine(session, target)).present : undefined;
    if (present === undefined ? revision >= manifest.revision : supersedes(present, manifest))
      return skip(session, source, `${target} works, and keeps its data`);
    throw error;
  });
}

/**
 * The backups from which to restore decisions (write-once values) along with `copy`, the copy of one replica. That copy
 * has at most its own region's Paxos votes on them, so the chosen values must come from the other backups.
 */
async function withOtherDecisions({ session, archive }: Job, copy: Backup): Promise<readonly Backup[]> {
  const sources = await collectSources(session, [archive], copy.place.namespace, []);
  return (await chooseSource(session, sources, decisionParts(copy)))?.decisions ?? [];
}
