/** Sends one `POST /txn`: comparisons, the operations to run if they hold, and those to run otherwise. */
import { SynodError } from "../error.ts";
import type { TxnResponseJson } from "../json-types.ts";
import { jsonBody } from "../transport/request.ts";
import type { Request, Transport } from "../transport/transport.ts";
import { writesOf } from "./batch-order.ts";

/** The result of `txn`. */
export interface TxnResult extends Omit<TxnResponseJson, "results"> {
  /**
   * The result of each operation. In a rare case, this field is null although the transaction was applied. That happens
   * if the response was lost, and the results were too large for Synod to keep for the library's retry.
   */
  readonly results: TxnResponseJson["results"] | null;
}

type Branches = { readonly then?: unknown; readonly else?: unknown };

/** True if a branch has any operation other than `get`. A malformed one counts too, and the server refuses it. */
const writes = (branches: Branches): boolean =>
  [branches.then ?? [], branches.else ?? []].flat().some((operation) => {
    const { get, txn } = Object(operation) as { readonly get?: unknown; readonly txn?: unknown };
    return txn === undefined ? get === undefined : writes(Object(txn) as Branches);
  });

/**
 * A transaction that reads once. Without `else`, the server would take it for the first read of a `transact`
 * that runs again, and would first delete all expired keys of the namespace (SPEC E17).
 */
// oxlint-disable-next-line unicorn/no-thenable -- a list, not a function
export const readOnly = (get: object): object => ({ then: [{ get }], else: [{ txn: {} }] });

export async function sendTxn(
  transport: Transport,
  body: object,
  more: Pick<Request, "fence" | "signal" | "timeoutMs" | "callBegan" | "onSend">,
  query = "",
): Promise<TxnResult> {
  const sent = jsonBody(body);
  // The caller may change its object while the request waits.
  const list = () => writesOf({ txn: JSON.parse(String(sent.body)) as unknown });
  try {
    const { json } = await transport.send({
      method: "POST",
      path: `/txn${query}`,
      ...sent,
      repeatable: writes(body) ? "once" : "reads",
      writes: { began: performance.now(), list },
      ...more,
    });
    return json as TxnResponseJson;
  } catch (error) {
    if (!SynodError.is(error, "result-forgotten")) throw error;
    const { succeeded, revision } = error.details as Omit<TxnResponseJson, "results">;
    return { succeeded, revision, results: null };
  }
}
