/** Sends changes of services to a replica, in one message if they fit. Each has its own outcome (SPEC U1). */
import { assert } from "../../../src/support/assert.ts";
import type { RequestId, Revision } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import type { InstanceRecord } from "../../../src/services/model.ts";
import type { Fence, Operation, Outcome } from "../../../src/store/shared/command.ts";
import { freshIdentity, stepIdentity, type WriteIdentity } from "../../http/identity.ts";
import { Problem, withOutcome } from "../../http/responses/problems.ts";
import type { Part } from "../../replica-client/batches.ts";
import { writeRequest } from "../../replica-client/writes.ts";
import { refusal } from "../../replica-client/refusals.ts";
import type { RequestContext } from "../../context.ts";
import { inMessages } from "./send-many.ts";

export interface ServiceChange {
  readonly operation: Operation;
  /** Turns an outcome that means failure for this kind of change into a problem. Null for other outcomes. */
  readonly problem: (outcome: Outcome) => Problem | null;
  /** The instance as this change registers it. */
  readonly record?: InstanceRecord;
}

/** Who makes the changes: gives each a request id, and names the lock that must be held for them to apply, if any. */
export interface Author {
  readonly guard: Fence | null;
  identify(index: number): Promise<WriteIdentity> | WriteIdentity;
}

export const anonymousAuthor = ({ random }: RequestContext): Author => ({
  guard: null,
  identify: () => freshIdentity(random),
});

export interface Done {
  readonly type: "done";
  readonly outcome: Outcome;
  readonly revision: Revision;
  readonly region: string;
  /** The id of the command (SPEC X1). */
  readonly id: RequestId;
  readonly record?: InstanceRecord;
}

export type Result = Done | { readonly type: "problem"; readonly problem: Problem };

const refused = (problem: Problem): Result => ({ type: "problem", problem });

export const plainly = (operation: Operation): ServiceChange => ({ operation, problem: () => null });

/** @param changes a problem in place of a change is not sent, and becomes its result. @returns the results in order. */
export async function changeAll(
  context: RequestContext,
  changes: readonly (ServiceChange | Problem)[],
  author: Author = anonymousAuthor(context),
): Promise<readonly Result[]> {
  const toSend = changes.flatMap((change, index) => (change instanceof Problem ? [] : [{ change, index }]));
  const requests = await Promise.all(
    toSend.map(async ({ change: { operation }, index }) =>
      writeRequest(context, { identity: await author.identify(index), guard: author.guard, operation }),
    ),
  );
  const parts = await inMessages(context, requests);

  // `toSend`, `requests` and `parts` have the same order. `index` is the change's place among all changes.
  const results: Result[] = [];
  changes.forEach((change, index) => {
    if (change instanceof Problem) results[index] = refused(change);
  });
  toSend.forEach(({ change, index }, position) => {
    results[index] = resultOf(change, parts[position], requests[position]?.id);
  });
  return results;
}

function resultOf({ problem, record }: ServiceChange, part: Part | undefined, id: RequestId | undefined): Result {
  assert(part !== undefined && id !== undefined, "every change is answered");
  if (part.type === "problem") return refused(part.problem);
  const { region, inDoubt, reply } = part;
  assert(reply.type === "outcome", "a write is answered with an outcome");
  const { outcome, revision } = reply;
  const failure = problem(outcome);
  if (failure !== null) return refused(failure);
  if (!executed.includes(outcome.type)) return refused(refusal(outcome, inDoubt));

  // The reply's revision is the one to return: a read at that revision sees the whole change.
  return { type: "done", outcome, revision, region, id, ...(record === undefined ? {} : { record }) };
}

const executed: readonly Outcome["type"][] = ["put", "deleted", "txn", "renewed"];

export const changeOne = async (context: RequestContext, change: ServiceChange, author?: Author): Promise<Done> =>
  onlyResult(await changeAll(context, [change], author));

export function onlyResult([result]: readonly Result[]): Done {
  assert(result !== undefined, "one change has one result");
  if (result.type === "problem") throw result.problem;
  return result;
}

export const lastAttempt = limits.services.changeAttempts - 1;

/**
 * Applies changes that are computed from a read. A change that fails with `precondition-failed` is computed again. Each
 * such conflict leads to another request id, which a retry of the client's request derives again (SPEC X1).
 * @throws {Problem} only if the first attempt failed as a whole.
 */
export async function changeByReads<Item>(
  context: RequestContext,
  items: readonly Item[],
  client: Author = anonymousAuthor(context),
  compute: (items: readonly Item[], attempt: number) => Promise<readonly (ServiceChange | Problem)[]>,
): Promise<readonly Result[]> {
  let open = await Promise.all(
    items.map(async (item, index) => ({ item, index, identity: await client.identify(index), conflicts: 0 })),
  );
  const results: Result[] = [];
  // A request with a `Synod-Sequence` number skips to the last attempt, because a refused one would use it up (X3).
  const first = open.some(({ identity }) => identity.order !== undefined) ? lastAttempt : 0;

  for (let attempt = first; open.length > 0 && attempt <= lastAttempt; attempt += 1) {
    const ids = open.map(({ identity, conflicts }) =>
      conflicts === 0 ? identity : stepIdentity(identity, "retry", conflicts),
    );
    const author = {
      guard: client.guard,
      identify: (position: number) => ids[position] ?? freshIdentity(context.random),
    };
    const attemptResults = await compute(
      open.map(({ item }) => item),
      attempt,
    )
      .then(async (changes) => changeAll(context, changes, author))
      .catch((error: unknown) => {
        if (attempt === first || !(error instanceof Problem)) throw error;
        return ids.map(() => refused(error));
      });

    open = open.flatMap((change, position) => {
      const result = attemptResults[position];
      assert(result !== undefined, "every change has a result");
      results[change.index] = keepingDoubt(results[change.index], result);
      if (result.type === "done") return [];
      if (result.problem.code === "precondition-failed") return [{ ...change, conflicts: change.conflicts + 1 }];
      // A replica that is behind takes a stored instance for new data. The log has not seen the id, so it stays (S30).
      return attempt === 0 && result.problem.code === "quota-exceeded" ? [change] : [];
    });
  }
  return results;
}

/** A later failure also has the outcome `unknown` if a copy of an earlier attempt may still be applied (U1). */
function keepingDoubt(earlier: Result | undefined, later: Result): Result {
  const isInDoubt = earlier?.type === "problem" && earlier.problem.options.outcome === "unknown";
  return isInDoubt && later.type === "problem" ? refused(withOutcome(later.problem, "unknown")) : later;
}
