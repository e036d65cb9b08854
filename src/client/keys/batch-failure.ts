/**
 * The error of a batch in which operations have failed. `POST /batch` succeeds all the same, but a caller that ignores
 * the results must not take a refused write for a stored one. Upholds G61.
 */
import { SynodError, type Outcome } from "../error.ts";
import { ownAdviceOf, withAdvice } from "../errors/own-advice.ts";
import { operationText } from "./call-texts.ts";
import type { Operation } from "./operation.ts";

/** A condition that does not hold is an answer that the caller has asked for, like the bound of `op.add`. */
const isFailure = (result: unknown): result is SynodError =>
  SynodError.is(result) && (result.code !== "precondition-failed" || result.outcome === "unknown");

/** @throws {SynodError} with the code of the first failure, and with all results in `details.results`. */
export function throwIfFailed(operations: readonly Operation<unknown>[], results: readonly unknown[]): void {
  const failures = results.filter(isFailure);
  const [first] = failures;
  if (first === undefined) return;

  const { code, status, cause } = first;
  const count = `${failures.length} of ${results.length} operations failed, and details.results has the result of each`;
  const message = `${operationText(operations[results.indexOf(first)])}: ${first.message}. ${count}`;
  const retryable = failures.every((failure) => failure.retryable);
  const outcome = outcomeOf(results.filter((_, at) => operations[at]?.isWrite));
  const details = { ...first.details, results };
  throw withAdvice(new SynodError(code, message, { status, retryable, outcome, details, cause }), ownAdviceOf(first));
}

/** As in Synod's own responses (U1), a partial write is `unknown`, so that nobody repeats it as a whole. */
function outcomeOf(writeResults: readonly unknown[]): Outcome | undefined {
  const outcomes = new Set(writeResults.map((one) => (SynodError.is(one) ? (one.outcome ?? "unknown") : "applied")));
  const [only] = outcomes;
  return outcomes.size > 1 ? "unknown" : only;
}

/** For a caller that handles the failure of each operation itself. Rejects only if the batch has no results. */
export async function resultsOf<Results extends readonly unknown[]>(batch: Promise<Results>): Promise<Results> {
  try {
    return await batch;
  } catch (error) {
    if (SynodError.is(error) && Array.isArray(error.details["results"]))
      return error.details["results"] as unknown as Results;
    throw error;
  }
}
