/**
 * Wraps newer lines of a backup in lines that version 0.3.0 knows (SPEC Y8). The command of each release stores the
 * lines that the server sends, refuses to restore a line that it does not know, and does not tell the server its version.
 * So the server sends only lines of 0.3.0, and unwraps them in a restore.
 */
import { readOutcome } from "../store/commands/outcome-codec.ts";
import type { TxnResponse } from "../store/shared/transaction.ts";
import { isList, parseJson } from "../support/json/json-shape.ts";

/** The fields of a line that decide how it is wrapped. */
export type AnyLine = {
  readonly type: string;
  readonly id?: string;
  readonly expires?: number;
  readonly result?: unknown;
  readonly [field: string]: unknown;
};

const wrapperId = "wrapped";

export function wrapped(line: AnyLine): AnyLine {
  if (line.type === "lease" && line.expires !== undefined) {
    // A server before 0.6.0 restores an ordinary lease, so the key still expires. The id keeps each lease in a group of
    // its own, because leases of one group that expire together are held (H1).
    const { expires, ...lease } = line;
    return { ...lease, group: `expires:${expires}:${line.id}` };
  }
  if (isKnownToOldest(line)) return line;
  // The expired result of a transaction that has replaced one value. A server before 0.6.0 drops it.
  const result = ["t", 0, 1, [["p", [wrapperId, `t${JSON.stringify(line)}`, 0, 0, 0, null]]]];
  return { type: "outcome", id: wrapperId, deadline: 0, result };
}

/** The reverse of `wrapped`, for input that is not validated yet. Anything that is not wrapped is returned itself. */
export function unwrapped<Given>(line: Given): Given {
  const { type, id, deadline, result, group } = (line ?? {}) as Readonly<Record<string, unknown>>;
  if (type === "outcome" && id === wrapperId && deadline === 0 && isList(result)) {
    const value = result.flat(3)[5];
    return ((typeof value === "string" ? parseJson(value.slice(1)) : null) ?? line) as Given;
  }
  if (type !== "lease" || typeof group !== "string") return line;
  const [, expires, owner] = /^expires:(\d+):(\d+)$/.exec(group) ?? [];
  if (owner === undefined || owner !== id) return line;
  const { group: _, ...lease } = line as Given & { readonly group: string };
  return { ...lease, expires: Number(expires) } as Given;
}

/** Any other type of line or result is wrapped, so a new one needs no change here. */
function isKnownToOldest(line: AnyLine): boolean {
  if (line.type !== "outcome") return ["key", "record", "job-row", "lease", "session", "decision"].includes(line.type);
  const outcome = readOutcome(line.result);
  if (outcome?.type === "txn") return (outcome.responses ?? []).every(isOldResponse);
  if (outcome?.type === "jobs") return ["added", "run", "schedule"].includes(outcome.answer.type);
  if (outcome?.type === "joined") return outcome.grantedTo === undefined;
  return ["put", "deleted", "granted", "renewed", "revoked", "condition-failed"].includes(outcome?.type ?? "");
}

const isOldResponse = (response: TxnResponse): boolean =>
  response.type === "txn"
    ? response.responses.every(isOldResponse)
    : ["put", "delete", "range"].includes(response.type);
