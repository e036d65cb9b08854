/** Sends the console's writes, and finds out their outcomes. `parts/outcomes.tsx` puts these into words. */
import { SynodError } from "../../src/client/error.ts";
import { newIdentity } from "../../src/client/transport/identity.ts";
import { refresh } from "./activity.ts";
import { address } from "./address.ts";
import { failureOf, send, type Request } from "./api.ts";
import { noteWrite } from "./double-click.ts";
import { currentToken } from "./sign-in.ts";

export interface Check {
  /** Reads a path in the namespace of the write. */
  readonly get: <Json>(path: string) => Promise<Json>;
  /** Like `get`. @returns null if the object does not exist. */
  readonly find: <Json>(path: string) => Promise<Json | null>;
  readonly request: Request;
  /** An earlier attempt may have been applied, so a change may be the user's own. */
  readonly mayBeOwn: boolean;
  readonly doubtedBodies: readonly string[];
  /** The user has seen a change, and sends the write anyway. A count that never rests must not stop it again. */
  readonly isInsisting: boolean;
}

export interface Write {
  readonly request: Request;
  /**
   * For a route that takes no condition. It runs just before each attempt. A change stops the write until the user has
   * seen that very change.
   * @returns how the stored state differs from what the user has seen, or null.
   */
  readonly findChange?: ((check: Check) => Promise<string | null>) | undefined;
  /** For a route that reports a failed condition in a successful response. @returns the reason, or null. */
  readonly refusalIn?: ((response: unknown) => string | null) | undefined;
  /** For a deletion without an idempotency key: the error which shows that an earlier attempt has succeeded. */
  readonly goneCode?: SynodError["code"];
  /** The bodies that a form has sent before, and whose outcome is unknown. */
  readonly doubtedBodies?: readonly string[];
}

/** The request and the idempotency key of each failure that the user may retry. */
const unsettled = new WeakMap<SynodError, { readonly identity: string; readonly key: string }>();

/** Whether a form offers Retry after this failure of `write`. */
export const mayRepeat = (error: SynodError | undefined): boolean => error !== undefined && unsettled.has(error);

/** Whether `findChange` has stopped the write. The user may send it anyway. */
export const foundChange = (error: SynodError | undefined): boolean => error?.details["foundChange"] === true;

/** The user may go to another namespace, or sign in again, while the check runs. */
interface Sender {
  readonly namespace: string;
  readonly token: string | undefined;
}

const refusal = (message: string, details = {}): SynodError =>
  new SynodError("precondition-failed", message, { outcome: "not-applied", details });

/** @throws {SynodError} with the outcome `not-applied`. */
async function checkExpectation(
  { findChange, doubtedBodies = [] }: Write,
  request: Request & Sender,
  mayBeOwn: boolean,
  shown: SynodError | undefined,
): Promise<void> {
  const { namespace, token } = request;
  const get: Check["get"] = async (path) => send({ method: "GET", path, namespace, token });
  const find = async <Json>(path: string): Promise<Json | null> =>
    get<Json>(path).catch((error: unknown) => {
      if (SynodError.is(error) && error.status === 404) return null;
      throw error;
    });
  const isInsisting = foundChange(shown);
  const check = { get, find, request, mayBeOwn, doubtedBodies, isInsisting };
  const change = await findChange?.(check).catch((thrown: unknown) => {
    throw failureOf(thrown).withOutcome("not-applied");
  });
  const isAccepted = isInsisting && change === shown?.message;
  if (typeof change === "string" && !isAccepted) throw refusal(change, { foundChange: true });
}

/**
 * Sends a write, and then loads the view again.
 * @param shown the failure that the user sees, and retries. Only then is the idempotency key the same. Once the failure
 * is closed, someone may have undone the write, and the old key would report a success without an effect.
 * @throws {SynodError} whose `outcome` covers this attempt, the earlier ones with that key, and `doubtedBodies`.
 */
export async function write(wanted: Write, shown?: SynodError): Promise<unknown> {
  noteWrite();
  const request = { namespace: address.value.namespace, token: currentToken() ?? undefined, ...wanted.request };
  const identity = JSON.stringify({ ...request, token: null, body: String(request.body) });
  const earlier = shown && unsettled.get(shown);
  const isRetry = earlier?.identity === identity;
  const key = isRetry ? earlier.key : newIdentity();
  const wasUnknown = isRetry && shown?.outcome === "unknown";
  const isOtherInDoubt = wanted.doubtedBodies?.some((body) => body !== request.body) === true;
  try {
    await checkExpectation(wanted, request, wasUnknown || isOtherInDoubt, shown);
    const keyed = { ...request, headers: { ...request.headers, "idempotency-key": key } };
    const response = await send(request.isUnkeyed === true ? request : keyed);
    const reason = wanted.refusalIn?.(response);
    if (typeof reason === "string") throw refusal(reason);
    return response;
  } catch (thrown) {
    const failure = failureOf(thrown);
    if (wasUnknown && failure.code === wanted.goneCode) return null;

    // If an earlier attempt may have been applied, the outcome stays unknown. A failed condition is the exception: it is
    // the stored result for this idempotency key, so it holds for all attempts.
    const isSettled = failure.code === "precondition-failed" && !foundChange(failure);
    const error = isOtherInDoubt || (wasUnknown && !isSettled) ? failure.withOutcome("unknown") : failure;
    if (error.retryable || error.outcome === "unknown") unsettled.set(error, { identity, key });
    throw error;
  } finally {
    refresh();
  }
}
