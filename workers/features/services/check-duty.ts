/**
 * The requests of a Checker (the object that runs a region's health checks): lists its checks, reports their results,
 * and takes over from another Checker. The log decides which Checker is in charge (SPEC S10).
 */
import type { ByteString, Revision } from "../../../src/support/brand.ts";
import { textOf, utf8 } from "../../../src/support/bytes.ts";
import type { Stored } from "../../../src/support/checks/check-progress.ts";
import { limits } from "../../../src/support/limits.ts";
import { uncalledState } from "../../../src/services/checks/check-results.ts";
import * as keys from "../../../src/services/keys.ts";
import type { CheckView, LocatedCheck } from "../../../src/services/model.ts";
import { deleteKey, modifiedAt, one, putInTxn, txn } from "../../../src/services/parts.ts";
import type { Consistency } from "../../../src/replica/messages.ts";
import type { Compare, TxnOperation } from "../../../src/store/shared/transaction.ts";
import { allowedIn, checkingRegion } from "./checkers.ts";
import { regionsOf, reportedRegions } from "../../replica-client/current-regions.ts";
import { read } from "../../replica-client/reads.ts";
import { writeAs } from "../../replica-client/writes.ts";
import { freshIdentity } from "../../http/identity.ts";
import { Problem } from "../../http/responses/problems.ts";
import { storeResults, type RunResult } from "./run-results.ts";
import type { RequestContext } from "../../context.ts";
import { pagesOf } from "../../replica-client/pages.ts";

/** The key ranges that a list of checks depends on. */
const registryRanges = [keys.allServices, keys.allNodes, keys.allNodeChecks, keys.allNodeStates];

/** The region whose checks a Checker runs, and the Checker's right to run them. */
export interface Charge {
  readonly region: string;
  /** The revision of the record with which a standby took over. Null for the region's own Checker. */
  readonly record: number | null;
}

/** The record with which a standby Checker has taken over the checks of another region. */
export interface Takeover {
  /** The region of the standby. */
  readonly by: string;
  readonly revision: Revision;
}

export interface Listed {
  readonly checks: readonly LocatedCheck[];
  readonly takeover: Takeover | null;
  readonly revision: Revision;
  readonly index: number;
  /** The namespace's regions at the time when the checks were assigned to Checkers. */
  readonly regions: readonly string[];
  /** The other regions with checks. Empty if the namespace has always had the configured regions. */
  readonly others: readonly string[];
}

/**
 * The checks that a region's Checker must run. @param look `local`: ask the nearest replica, unless it is too stale.
 * @param known the last list. @returns null if that list is still current. @throws {Problem} if no replica answers.
 */
export async function listChecks(
  context: RequestContext,
  region: string,
  look: "local" | "linearizable",
  known: Pick<Listed, "index" | "regions"> | null,
): Promise<Listed | null> {
  const first: Consistency =
    look === "local" ? { type: "local", maxAgeMs: limits.services.checkListAgeMs } : { type: "linearizable" };
  const record = keys.takeoverKey(region);
  const ranges = [...registryRanges, one(record)];
  const changes = await read(context, first, { type: "last-changes", ranges }, "last-changes");
  const { revisions } = changes.result;
  const index = Math.max(1, ...revisions);
  // The reply to the read has updated the gateway's list of regions.
  const regions = regionsOf(context);
  if (index === known?.index && regions.join() === known.regions.join()) return null;
  const busy = new Set<string>();
  const checks: LocatedCheck[] = [];
  // `index` is the list's latest change. Read at least that state. A later change is found by the next call.
  const consistency: Consistency = { type: "session", atLeast: changes.revision };
  const wasTakenOver = (revisions.at(-1) ?? 0) > 0;
  const takeover = wasTakenOver ? await takeoverIn(context, consistency, record) : null;
  const query = {
    type: "checks",
    status: null,
    region: null,
    activeOnly: true,
    limit: limits.requests.pageKeys,
  } as const;
  const readPage = async (after: ByteString | null) => read(context, consistency, { ...query, after }, "checks");
  for await (const page of pagesOf(readPage, ({ result }) => result.next)) {
    for (const check of page.result.checks.filter(({ view }) => !isSettled(context, view))) {
      const by = checkingRegion(regions, check.region);
      if (by === region) checks.push(check);
      else busy.add(by);
    }
  }
  const others = reportedRegions(context) === null ? [] : [...busy];
  return { checks, takeover, revision: changes.revision, index, regions, others };
}

/**
 * True if the check is marked critical only because this deployment does not call targets at its address. The Checker
 * does not run such a check. It never removes the check's instance either, because no failure was observed.
 */
const isSettled = ({ config }: RequestContext, { definition, status }: CheckView): boolean =>
  status === "critical" && uncalledState(definition, allowedIn(config)) !== null;

async function takeoverIn(context: RequestContext, at: Consistency, key: ByteString): Promise<Takeover | null> {
  const { entry } = (await read(context, at, { type: "get", key }, "entry")).result;
  return entry === null ? null : { by: textOf(entry.value) ?? "", revision: entry.modRevision };
}

/**
 * Writes a takeover record, which puts the standby in `by` in charge. @param found the record that it replaces.
 * @returns the new record's revision, or null if another Checker was faster. @throws {Problem} if that is unknown.
 */
export async function takeOver(
  context: RequestContext,
  region: string,
  by: string,
  found: Takeover | null,
): Promise<Revision | null> {
  const key = keys.takeoverKey(region);
  return changeIf(context, modifiedAt(key, found?.revision ?? 0), putInTxn(key, utf8(by), null));
}

/** Removes the takeover record of a standby. @throws {Problem} if the outcome is unknown. */
export async function takeBack(context: RequestContext, region: string, { revision }: Takeover): Promise<void> {
  const key = keys.takeoverKey(region);
  await changeIf(context, modifiedAt(key, revision), deleteKey(key));
}

/**
 * Stores the result of one run of a listed check.
 * @returns null if it may not be stored: the check has changed, this Checker is not in charge, or no replica answered.
 */
export async function reportRun(
  context: RequestContext,
  charge: Charge,
  { node, service, instance, view: { definition, createRevision } }: LocatedCheck,
  run: Pick<RunResult, "state" | "failure">,
): Promise<Stored | null> {
  // S8: ignore the result if the instance was re-created since. Below format 4, a state can be older than its instance.
  const isFor: RunResult["isFor"] = (view, of) =>
    JSON.stringify(view.definition) === JSON.stringify(definition) &&
    (of === null ||
      (of.service === service && (of.createRevision <= createRevision || view.createRevision === createRevision)));
  const result = { node, instance, check: definition.check, isFor, ...run };
  // S10: this comparison is true only while this Checker is in charge.
  const isInCharge = modifiedAt(keys.takeoverKey(charge.region), charge.record ?? 0);
  const [stored = null] = await storeResults(context, [result], [isInCharge]).catch(() => []);
  return stored instanceof Problem ? null : stored;
}

/** @returns the revision of the change, or null if the comparison did not hold. */
async function changeIf(context: RequestContext, compare: Compare, change: TxnOperation): Promise<Revision | null> {
  const intent = { identity: freshIdentity(context.random), guard: null, operation: txn([compare], [change]) };
  const { outcome } = await writeAs(context, intent, "txn");
  return outcome.succeeded ? outcome.revision : null;
}
