/**
 * The recovery after a lost majority, for `synod recover`. For each namespace it saves the survivors (the replicas that
 * still have data) and compares them with the backups. It changes nothing before the plan is approved. It keeps no
 * state except the saved survivors, so a second run continues an interrupted one.
 * Upholds Y13, Y16 and Y20.
 */
import { isSameHistory } from "../../../backup/history.ts";
import { SynodError } from "../../../client/index.ts";
import { systemNamespace } from "../../../support/names/system-namespace.ts";
import { skippedAsDeleted } from "../../../support/text/deletion.ts";
import { CommandError } from "../../../program/errors.ts";
import { limits } from "../../../support/limits.ts";
import { showProgress } from "../../progress.ts";
import type { Backup } from "../choose.ts";
import { isDeleted, marksIn, marksInArchives, sinceMark, type Marks } from "../deleted.ts";
import { listedIn, listSpace, markedIn, namesIn, recordsIn, recordsOfSystem } from "../saving.ts";
import { isLastRestored, readPosition, sendBackup } from "../sending.ts";
import { labelOf, nullIfNotRoot, type BackupSession } from "../session.ts";
import { examine, type NamespaceCondition } from "./examine.ts";
import { rivalsOf } from "./history.ts";
import { inOneHistory } from "./one-history.ts";
import { findPassedOver, howToRestore } from "./passed-over.ts";
import { needsAcceptors, type RecoveryPlan } from "./plan.ts";
import { chooseSource, collectSources, reportDamage, saveSurvivors } from "./sources.ts";
import type { Archives, Sources } from "./sources.ts";

export interface Recovery extends Archives {
  /** The namespace to recover. Null for all namespaces that can be found. */
  readonly only: string | null;
  /** By namespace, a backup that is restored even if another source is newer. */
  readonly named: ReadonlyMap<string, Backup>;
  /** Whether the schedules and the pushed queues arrive paused. */
  readonly pausesJobs: boolean;
  /** Shows the plans. @returns false if nothing may be changed. */
  approve(plans: readonly RecoveryPlan[]): Promise<boolean>;
}

/** After the plan, a region that stops answering may just be busy. It is examined this often, for about a minute. */
const looksAfterPlan = 40;

/** What one run of the recovery has found out about the namespaces. */
interface Findings {
  /** The namespaces that are known to exist: they are listed, work, or have backups or lost regions. */
  readonly existing: Set<string>;
  /** The namespaces that the system namespace or its backups mark as deleted. Null until those were read. */
  marks: Marks | null;
  readonly plans: RecoveryPlan[];
  readonly working: string[];
  readonly failed: string[];
  readonly silent: Set<string>;
}

/** Reports each failure, and sets the session's exit code. @returns the namespaces that needed no recovery. */
export async function recoverNamespaces(session: BackupSession, recovery: Recovery): Promise<readonly string[]> {
  const found = await survey(session, recovery);
  const { plans, working, failed, silent } = found;
  if (plans.length > 0 && !(await recovery.approve(plans))) {
    session.note("nothing was changed in the deployment. --yes carries out the plan without asking");
    failed.push(...plans.map(({ namespace }) => namespace));
  } else {
    // The system namespace comes first, because it has the API tokens.
    const isSystem = (plan: RecoveryPlan): boolean => plan.namespace === systemNamespace;
    await carryOut(session, plans.filter(isSystem), found);
    await carryOut(
      session,
      plans.filter((plan) => !isSystem(plan)),
      found,
    );
  }
  if (silent.size > 0) session.note(adviceFor([...silent].join(", "), working));
  if (failed.length > 0) session.fail(`these namespaces are not recovered: ${failed.toSorted().join(", ")}`);
  return working;
}

const adviceFor = (regions: string, working: readonly string[]): string =>
  `bring back ${regions}, with their data or with empty storage, and run this again. If they are gone for good, ` +
  "create a new deployment, and run synod recover there with the same directory, which now has the survivors" +
  (working.length === 0
    ? ""
    : `. These namespaces work and were not saved, so first run synod backup for each: ${working.join(", ")}`);

async function survey(session: BackupSession, recovery: Recovery): Promise<Findings> {
  const { only, archives } = recovery;
  const found: Findings = { existing: new Set(), marks: null, plans: [], working: [], failed: [], silent: new Set() };
  const add = async (namespace: string, known?: NamespaceCondition): Promise<void> => {
    const work = async () => planFor(session, recovery, found, namespace, known ?? (await examine(session, namespace)));
    const attempt = only === null ? session.attemptUnlessDeleted(namespace, work) : session.attempt(namespace, work);
    if (!(await attempt)) found.failed.push(namespace);
  };
  const usual = session.namespace === undefined ? [] : [session.namespace];
  // The system namespace comes first, because it holds the list of all other namespaces.
  if (only === null || only === systemNamespace) {
    const system = await examine(session, systemNamespace).catch(nullIfNotRoot);
    if (system === null) {
      session.fail("only the root token can recover API tokens and read the list of namespaces");
    } else {
      // `default` is always examined, because after an upgrade the list of namespaces may lack it.
      usual.push("default");
      await add(systemNamespace, system);
    }
  }
  const names = only === null ? [...usual, ...found.existing] : [only];
  const withBackups = only === null ? await Promise.all(archives.map(async (archive) => archive.namespaces())) : [];
  for (const name of new Set([...names, ...withBackups.flat()].toSorted()))
    if (name !== systemNamespace) await add(name);
  return found;
}

async function planFor(
  session: BackupSession,
  recovery: Recovery,
  found: Findings,
  namespace: string,
  condition: NamespaceCondition,
): Promise<void> {
  const { type, survivors, silent, present } = condition;
  const isSystem = namespace === systemNamespace;
  const marks = await marksFor(recovery, found, namespace);
  // A namespace that has lost its majority here was brought back after the mark.
  if ((type === "unused" || type === "working") && (await isDeleted(recovery.archives, marks, namespace))) {
    // A client may have used the name in a new deployment. Its data stays, but the deleted data must not join it.
    if (type === "working") return void found.working.push(namespace);
    if (recovery.only !== null)
      throw new CommandError(`it was deleted. To bring it back, run synod restore DIR --namespace ${namespace}`);
    found.existing.delete(namespace);
    return session.note(skippedAsDeleted(namespace));
  }
  const saved = await saveSurvivors(session, recovery.rescue, namespace, survivors);
  // Another operator's recovery may have emptied the replicas since they were examined.
  if (saved.length > 0 && saved.every(({ manifest }) => manifest.revision < condition.revision))
    throw new CommandError("its replicas have changed while they were saved. Run the command again");
  const sources = sinceMark(await collectSources(session, recovery.archives, namespace, saved), marks.get(namespace));
  const hadTokens = isSystem && (await readLists(session, condition, sources, found));
  const named = recovery.named.get(namespace) ?? null;
  if (present !== undefined) {
    if (!isSystem) found.existing.add(namespace);
    // Y14: a second run finds the named backup restored.
    if (named !== null && !isLastRestored(named, await readPosition(session, namespace)))
      throw new CommandError(
        `it has its majority, so ${labelOf(named.place)} needs a restore. ${howToRestore(session, named)}`,
      );
    const passedOver = await findPassedOver(session, namespace, present, sources.backups);
    if (passedOver === null) {
      reportDamage(session, sources.damaged, sources.backups[0]);
      return void found.working.push(namespace);
    }
    // Y10, Y14. Any other namespace gets a plan, which the server refuses unless the namespace is empty (Y9).
    if (isSystem ? hadTokens : !passedOver.mayRestore) throw new CommandError(passedOver.message);
  }
  const isWanted = !isSystem && (recovery.only !== null || found.existing.has(namespace));
  const hasTrace =
    isWanted || named !== null || sources.backups.length + sources.damaged.length + condition.lost.length > 0;
  // Skip a namespace with no sign of existence. Regions that do not answer are reported for the system namespace.
  if (!hasTrace && (type === "unused" || (type === "silent" && !isSystem))) return;
  if (!isSystem) found.existing.add(namespace);
  if (type === "silent") {
    for (const region of silent) found.silent.add(region);
    throw new CommandError(
      `it has no majority, and these regions may have newer data but do not answer: ${silent.join(", ")}`,
    );
  }
  if (type === "unused" && survivors.length > 0)
    throw new CommandError("all acceptors are lost. Run synod recover on a new deployment, with the same directory");
  const usable =
    named === null ? inOneHistory(session, sources, { survivors: saved, present }) : beside(named, sources);
  const choice = await chooseSource(session, usable, named);
  if (choice === null) {
    throw new CommandError(
      type === "closed"
        ? "an earlier recovery was interrupted, and its survivors are not here. Give the directory of that run"
        : "no replica has its data, and there is no backup of it. Give the directory that has one, or add --stored",
    );
  }
  found.plans.push({
    ...choice,
    namespace,
    condition,
    saved,
    isNamed: named !== null,
    pausesJobs: recovery.pausesJobs,
  });
}

/** Y20: the marks that apply. They are read here only if the survey of the system namespace has not read them. */
async function marksFor({ named, archives }: Recovery, found: Findings, namespace: string): Promise<Marks> {
  if (named.has(namespace) || namespace === systemNamespace) return new Map();
  found.marks ??= await marksInArchives(archives);
  return found.marks;
}

/** The sources whose decisions are restored with a named backup. Y6: those of the survivors' history always stay. */
function beside(named: Backup, { backups, damaged }: Sources): Sources {
  const saved = backups.filter(({ manifest }) => manifest.replica !== null);
  const foreign = rivalsOf(named, backups).filter(
    (one) => !saved.some(({ manifest }) => isSameHistory(manifest, one.manifest)),
  );
  return { backups: backups.filter((one) => !foreign.includes(one)), damaged };
}

/**
 * Adds to `found.existing` the namespaces that are listed in the system namespace or in its backups, and sets
 * `found.marks`.
 * @returns true if the system namespace works, and has ever had an API token.
 */
async function readLists(
  session: BackupSession,
  { type }: NamespaceCondition,
  { backups }: Sources,
  found: Findings,
): Promise<boolean> {
  const present = type === "working" ? await recordsOfSystem(session, null) : [];
  for (const name of listedIn(present)) found.existing.add(name);
  found.marks = await marksIn(backups);
  for (const name of markedIn(present)) found.marks.set(name, Infinity);
  // Names are never removed from the list, so only the newest backup and the copies of replicas are read.
  for (const backup of backups.filter(({ manifest }, at) => at === 0 || manifest.replica !== null))
    for (const name of listedIn(await recordsIn(backup))) found.existing.add(name);
  return present.some(({ space }) => space === "system-number");
}

/** Replaces all acceptors first. Each namespace then stays closed for 5 s (P11), and so these waits overlap. */
async function carryOut(session: BackupSession, plans: readonly RecoveryPlan[], found: Findings): Promise<void> {
  const attempt = async ({ namespace }: RecoveryPlan, work: () => Promise<void>): Promise<void> => {
    if (!(await session.attempt(namespace, work))) found.failed.push(namespace);
  };
  const toRestore: RecoveryPlan[] = [];
  for (const plan of plans) {
    await attempt(plan, async () => {
      if (!needsAcceptors(plan) || (await replaceAcceptors(session, plan))) toRestore.push(plan);
      else await keepData(session, plan);
    });
  }
  for (const plan of toRestore) await attempt(plan, async () => restore(session, plan, found));
}

/** For a namespace that has begun to work since its plan was made. */
async function keepData(session: BackupSession, { namespace: target, source }: RecoveryPlan): Promise<void> {
  const { present } = await examine(session, target);
  if (present === undefined) throw new CommandError("it still has no majority. Run the command again");
  const passedOver = await findPassedOver(session, target, present, [source]);
  if (passedOver !== null) throw new CommandError(passedOver.message);
  session.note(`${target} works again, so it keeps its data`);
}

async function restore(session: BackupSession, plan: RecoveryPlan, { existing }: Findings): Promise<void> {
  const { namespace: target, source, decisions, pausesJobs } = plan;
  const addedRows = target === systemNamespace ? await unlistedIn(source, existing) : [];
  const refuse = (cause: string): never => {
    throw new CommandError(
      `${labelOf(source.place)} was not restored, because ${cause}. ${howToRestore(session, source)}`,
    );
  };
  const by = plan.isNamed ? "restore" : "recover";
  // Y16: in a namespace that started empty, a client may have chosen another value for a saved decision.
  const wasOpen = plan.condition.type !== "closed" && plan.condition.survivors.length === 0;
  const checks = !wasOpen || plan.isNamed ? {} : { onKept: refuse };
  // Y9: without `replace`, the server refuses to delete what a client or another operator has written meanwhile.
  await sendBackup(session, { by, source, target, replace: false, pausesJobs, decisions, addedRows, ...checks }).catch(
    async (error: unknown) => {
      if (!SynodError.is(error, "namespace-not-empty")) throw error;
      // Once its acceptors are replaced, a namespace refuses writes. So its data is from another operator's restore.
      if (needsAcceptors(plan)) return keepData(session, plan);
      return refuse(error.message);
    },
  );
}

/**
 * Replaces the acceptors (the Paxos voters) and empties all replicas, unless that is already done.
 * @returns false if the namespace works again.
 */
async function replaceAcceptors(session: BackupSession, { namespace, condition }: RecoveryPlan): Promise<boolean> {
  // Examine again, because the operator may have taken long to approve the plan.
  const now = await examine(session, namespace, looksAfterPlan);
  if (now.type === "working") return false;
  const isSaved = now.survivors.length === 0 || (now.revision <= condition.revision && now.slot <= condition.slot);
  if (now.type === "silent" || !isSaved)
    throw new CommandError("its regions have changed since the plan was made. Run the command again");
  showProgress(`replacing the acceptors of ${namespace}`);
  const waitMs = limits.gateway.gatewayMs + limits.log.restartMs;
  const timeoutMs = session.transport(namespace).timeoutMs + waitMs;
  const request = { method: "POST", path: "/restore/acceptors", waitMs, timeoutMs } as const;
  if ((await session.send<{ readonly closed: boolean }>(namespace, request)).closed) return true;
  if ((await examine(session, namespace)).type === "working") return false;
  // All regions are empty, and only a gateway remembers the lost acceptors. The restore initializes the namespace.
  if (now.survivors.length === 0) return true;
  throw new CommandError("it still has no majority. Run the command again");
}

/**
 * Extra lines for a backup of the system namespace, which add the existing namespaces that its list lacks. A gateway
 * that has cached a namespace as listed would not add it again.
 */
async function unlistedIn(source: Backup, existing: ReadonlySet<string>): Promise<readonly string[]> {
  const listed = new Set(namesIn(await recordsIn(source)));
  const { revision } = source.manifest;
  const entry = { value: "{}", createRevision: revision, modRevision: revision, version: 1 };
  return [...existing]
    .filter((name) => !listed.has(name))
    .map((key) => JSON.stringify({ type: "record", space: listSpace, key, ...entry }));
}
