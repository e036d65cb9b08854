/**
 * Prepares one attempt at registering instances, and writes nothing. The steps are:
 *
 * 1. Read the stored keys, and merge each request with them.
 * 2. Announce the requests' health checks to the Checkers, the objects that run them (`armCheckers`). A notified Checker
 *    polls for new checks for a while. So it is told before the write, and no stored check is left without one (S9).
 * 3. Let `src/services/register.ts` compute each request's command.
 */
import type { Allowed } from "../../../src/services/checks/check-target.ts";
import { uncalledState } from "../../../src/services/checks/check-results.ts";
import { needsChecker } from "../../../src/services/health.ts";
import { storedRecord } from "../../../src/services/instance-parts.ts";
import type {
  InstanceRecord,
  NodeCheckRegistration,
  NodeRegistration,
  Registration,
} from "../../../src/services/model.ts";
import { recordAfter, registerAll } from "../../../src/services/register.ts";
import { isRejected } from "../../../src/services/validation.ts";
import { limits } from "../../../src/support/limits.ts";
import type { RequestContext } from "../../context.ts";
import { Problem } from "../../http/responses/problems.ts";
import type { ServiceChange } from "./changes.ts";
import { allowedIn, armCheckers, checkerUnavailable, isServedBy, type Announced } from "./checkers.ts";
import { isSame, readStored, recordKeys, registrationsIn, StoredKeys, type Stored } from "./stored-keys.ts";
import { isTakenOver, takenOver } from "./owners.ts";
import { withPinnedAliases } from "./alias-pins.ts";

/** What an attempt has learned before it computes its commands. */
interface Findings {
  readonly stored: Stored;
  /** The regions whose Checkers have not answered the announcement. */
  readonly silentRegions: ReadonlySet<string>;
}

/**
 * @param attempt counts from 0.
 * @param trustsNearest whether the records of instances may come from the nearest replica (SPEC S30).
 * @param storedKeys has the keys that this attempt has already read.
 * @returns the change of each request, or why it is refused.
 * @throws {Problem} if the keys cannot be read, or a request is invalid.
 */
export async function prepare(
  context: RequestContext,
  given: readonly NodeRegistration[],
  attempt: number,
  trustsNearest: boolean = attempt === 0,
  storedKeys: StoredKeys = new StoredKeys(context),
): Promise<readonly (ServiceChange | Problem)[]> {
  await readStored(storedKeys, given, trustsNearest);
  const stored = storedKeys.get;
  const foreign = registrationsIn(given).find((one) => isTakenOver(one, storedRecord(stored, one.ref)));
  // S30: a replica that is behind may still have the instance's earlier owner.
  if (foreign !== undefined && trustsNearest) return prepare(context, given, attempt, false);
  if (foreign !== undefined) throw takenOver(foreign.ref);

  const withAliases = await withPinnedAliases(context, given);
  const requests = withAliases.map((request) => mergeWithStored(request, stored, allowedIn(context.config)));

  // Two things happen at once, and both before the write. The Checkers are notified. And where a Checker's work changes,
  // the record is read again linearizably, for two reasons (S30):
  // - That read fails in an outage, in which the write could be applied after the Checker has stopped polling.
  // - An old record could make a stored check look new, and so cause `checker-unavailable`.
  const withChangedWork = registrationsIn(requests).filter((one) => changesCheckersWork(one, stored));
  const [silentRegions, wasCurrent] = await Promise.all([
    armCheckers(context, requests.flatMap(allChecksOf)),
    storedKeys.confirm(recordKeys(withChangedWork)),
  ]);
  // The nearest replica was behind. Begin again, without trusting it.
  if (!wasCurrent) return prepare(context, given, attempt, false);

  return requests.map((request) => changeOf(context, request, attempt, { stored, silentRegions }));
}

function changeOf(
  context: RequestContext,
  request: NodeRegistration,
  attempt: number,
  { stored, silentRegions }: Findings,
): ServiceChange | Problem {
  // A silent Checker cannot learn of a new check, but it will find those that are already stored (S9).
  const hasSilentChecker = (check: Announced): boolean => isServedBy(context, silentRegions, check);
  const needsSilentChecker = allChecksOf(request).some(hasSilentChecker);
  if (needsSilentChecker && newChecksOf(request, stored).some(hasSilentChecker)) {
    return checkerUnavailable(silentRegions);
  }

  // A strict command is refused if the stored keys have changed. Later attempts are lenient, so that they succeed
  // among concurrent writers. But with a silent Checker, the command is safe only while its checks are still stored.
  const isStrict = attempt < limits.services.strictChangeAttempts || needsSilentChecker;
  const operation = registerAll(request, { stored, isStrict });

  // Synod's own API registers one instance in each request, and its response shows the merged record.
  const change: ServiceChange = { operation, problem: () => null };
  const [firstInstance] = request.registrations ?? [];
  return firstInstance === undefined ? change : { ...change, record: firstInstance.record };
}

/** The checks of an instance as they are announced to Checkers: each with the instance's region. */
export const announced = (record: InstanceRecord | null): readonly Announced[] =>
  record?.checks.map((definition) => ({ region: record.region, definition })) ?? [];

const nodeChecksOf = ({ checks = [] }: NodeRegistration): readonly Announced[] =>
  checks.map(({ definition }) => ({ region: null, definition }));

function allChecksOf(request: NodeRegistration): readonly Announced[] {
  const { registrations = [] } = request;
  return [...nodeChecksOf(request), ...registrations.flatMap(({ record }) => announced(record))];
}

/** The checks that are not stored in exactly this form. The checks of the node itself always count as new. */
function newChecksOf(request: NodeRegistration, stored: Stored): readonly Announced[] {
  const { registrations = [] } = request;
  const ofInstances = registrations.flatMap(({ ref, record }) => {
    const storedChecks = announced(storedRecord(stored, ref));
    const isStored = (check: Announced): boolean => storedChecks.some((one) => isSame(one, check));
    return announced(record).filter((check) => !isStored(check));
  });
  return [...nodeChecksOf(request), ...ofInstances];
}

/** Whether the instance has checks for a Checker, and its checks or its region differ from the stored ones. */
function changesCheckersWork({ ref, record }: Registration, stored: Stored): boolean {
  return record.checks.some(needsChecker) && !isSame(announced(storedRecord(stored, ref)), announced(record));
}

/** @param allowed which targets this deployment's health checks may call. */
function mergeWithStored(request: NodeRegistration, stored: Stored, allowed: Allowed): NodeRegistration {
  const { checks = [], registrations = [] } = request;
  return {
    ...request,
    checks: checks.map((check) => markUncalledNodeCheck(check, allowed)),
    registrations: registrations.map((one) => markUncalledChecks(withMergedRecord(one, stored), allowed)),
  };
}

/** Adds what the registration keeps of the stored record. @throws {Problem} if the result is no valid instance. */
function withMergedRecord(registration: Registration, stored: Stored): Registration {
  const { ref, keepsSettings } = registration;
  const before = storedRecord(stored, ref);
  if (before === null && keepsSettings === true) {
    throw new Problem("instance-not-found", `the instance ${ref.instance} does not exist`);
  }

  const record = recordAfter(before, registration);
  if (isRejected(record)) throw new Problem("invalid-body", record.reason);
  return { ...registration, record };
}

/**
 * A check is "uncalled" if this deployment may not call its target, such as a private address. It gets a state that
 * says so. That state is "stated": it replaces the check's stored state, which a registration otherwise keeps.
 */
function markUncalledChecks(registration: Registration, allowed: Allowed): Registration {
  const uncalled = registration.record.checks.flatMap((definition) => {
    const state = uncalledState(definition, allowed);
    return state === null ? [] : [[definition.check, state] as const];
  });
  const initial = { ...registration.initial, ...Object.fromEntries(uncalled) };
  const stated = [...(registration.stated ?? []), ...uncalled.map(([name]) => name)];
  return { ...registration, initial, stated };
}

function markUncalledNodeCheck(check: NodeCheckRegistration, allowed: Allowed): NodeCheckRegistration {
  const state = uncalledState(check.definition, allowed);
  return state === null ? check : { ...check, state, isStated: true };
}
