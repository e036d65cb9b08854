/**
 * Prepares one attempt at registering instances: reads the stored keys, notifies the Checkers (the objects that run
 * health checks, SPEC S9), and lets `src/services/register.ts` compute the commands. Writes nothing.
 */
import { uncalledState } from "../../../src/services/checks/check-results.ts";
import { needsChecker } from "../../../src/services/health.ts";
import { storedRecord } from "../../../src/services/instance-parts.ts";
import type { InstanceRecord, NodeRegistration, Registration } from "../../../src/services/model.ts";
import { recordAfter, registerAll } from "../../../src/services/register.ts";
import { isRejected } from "../../../src/services/validation.ts";
import { limits } from "../../../src/support/limits.ts";
import type { RequestContext } from "../../context.ts";
import { Problem } from "../../http/responses/problems.ts";
import type { ServiceChange } from "./changes.ts";
import { allowedIn, armCheckers, checkerUnavailable, isServedBy, type Announced } from "./checkers.ts";
import { isSame, readStored, recordKeys, registrationsIn, type Stored } from "./stored-keys.ts";
import { withPinnedAliases } from "./alias-pins.ts";

/**
 * @param trustsNearest whether the records of instances may come from the nearest replica (SPEC S30).
 * @returns the change of each request, or why it is refused.
 * @throws {Problem} if the keys cannot be read, or a request is invalid.
 */
export async function prepare(
  context: RequestContext,
  given: readonly NodeRegistration[],
  attempt: number,
  trustsNearest: boolean = attempt === 0,
): Promise<readonly (ServiceChange | Problem)[]> {
  const storedKeys = await readStored(context, given, trustsNearest);
  const stored = storedKeys.get;
  const requests = (await withPinnedAliases(context, given)).map((request) => completed(context, request, stored));

  // S30: in an outage, the write could be applied after the Checker has stopped polling for its new check. So a
  // linearizable read must find a majority first. It also keeps an old record from causing `checker-unavailable`.
  const withNewChecks = registrationsIn(requests).filter((one) => isNewToChecker(one, stored));
  const [silent, wasCurrent] = await Promise.all([
    armCheckers(context, requests.flatMap(checksOf)),
    storedKeys.confirm(recordKeys(withNewChecks)),
  ]);
  if (!wasCurrent) return prepare(context, given, attempt, false);

  const isUnarmed = (check: Announced): boolean => isServedBy(context, silent, check);
  return requests.map((request) => {
    // S9: a silent Checker cannot learn of new checks. So refuse the request unless its checks are already stored.
    const known = (request.registrations ?? []).every(({ ref, record }) =>
      announced(record)
        .filter(isUnarmed)
        .every((check) => announced(storedRecord(stored, ref)).some((one) => isSame(one, check))),
    );
    if (!known || checksOf({ ...request, registrations: [] }).some(isUnarmed)) return checkerUnavailable(silent);
    const isStrict = attempt < limits.services.strictChangeAttempts || checksOf(request).some(isUnarmed);
    const [first] = request.registrations ?? [];
    const operation = registerAll(request, { stored, isStrict });
    return { operation, problem: () => null, ...(first === undefined ? {} : { record: first.record }) };
  });
}

function isNewToChecker({ ref, record }: Registration, stored: Stored): boolean {
  return record.checks.some(needsChecker) && !isSame(announced(storedRecord(stored, ref)), announced(record));
}

export const announced = (record: InstanceRecord | null): readonly Announced[] =>
  record?.checks.map((definition) => ({ region: record.region, definition })) ?? [];

const checksOf = ({ checks = [], registrations = [] }: NodeRegistration): readonly Announced[] => [
  ...checks.map(({ definition }) => ({ region: null, definition })),
  ...registrations.flatMap(({ record }) => announced(record)),
];

/** Merges each registration with its stored record. A check whose target Synod may not call gets a state saying so. */
function completed({ config }: RequestContext, request: NodeRegistration, stored: Stored): NodeRegistration {
  const allowed = allowedIn(config);
  const checks = (request.checks ?? []).map((check) => {
    const state = uncalledState(check.definition, allowed);
    return state === null ? check : { ...check, state, isStated: true };
  });
  const registrations = (request.registrations ?? []).map((one): Registration => {
    const before = storedRecord(stored, one.ref);
    if (before === null && one.keepsSettings === true) {
      throw new Problem("instance-not-found", `the instance ${one.ref.instance} does not exist`);
    }
    const record = recordAfter(before, one);
    if (isRejected(record)) throw new Problem("invalid-body", record.reason);
    const uncalled = record.checks.flatMap((check) => {
      const state = uncalledState(check, allowed);
      return state === null ? [] : [[check.check, state] as const];
    });
    const initial = { ...one.initial, ...Object.fromEntries(uncalled) };
    return { ...one, record, initial, stated: [...(one.stated ?? []), ...uncalled.map(([check]) => check)] };
  });
  return { ...request, checks, registrations };
}
