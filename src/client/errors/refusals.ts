/**
 * What the refusal of one attempt says about the other attempts at the same write (SPEC G7).
 *
 * Say a put gets no response, and its retry is refused. If the refusal has passed through the log, Synod has stored it
 * under the idempotency key, and the first attempt gets it too. But Synod checks permissions, sizes and the quota before
 * the log. Such a refusal ends only its own request, so the first attempt may have been applied, or may still be.
 */

interface Refusal {
  readonly status: number;
  readonly code: string;
}

const unstoredStatuses: readonly number[] = [401, 403, 413, 429];
const counterCodes: readonly string[] = ["out-of-bounds", "not-an-integer", "counter-overflow"];

/** True if Synod may not have stored this refusal. A deleted namespace has lost the results that it had stored. */
export const mayBeUnstored = ({ status, code }: Refusal): boolean =>
  status >= 500 || unstoredStatuses.includes(status) || code === "namespace-deleted";

/**
 * True if every route stores this refusal of a whole request. That is not the opposite of `mayBeUnstored`: a 404, for
 * example, may come from the log, or from a gateway that does not know the route.
 */
export const isAlwaysStored = ({ status, code }: Refusal): boolean =>
  status === 412 || status === 422 || counterCodes.includes(code);
