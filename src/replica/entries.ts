/** Finds the entries of keys in a reply, to measure them and to tell when they expire (SPEC E15). */
import { sizeOf } from "../services/selection.ts";
import type { Entry } from "../store/shared/entry.ts";
import type { TxnResponse } from "../store/shared/transaction.ts";
import type { Store } from "../store/store.ts";
import type { ClientReply, PeerReply, QueryResult } from "./messages.ts";

function inResponse(response: TxnResponse): readonly Entry[] {
  if (response.type === "txn") return response.responses.flatMap(inResponse);
  if (response.type === "range") return response.entries;
  return response.type === "add" || response.previous === null ? [] : [response.previous].flat();
}

function inResult(result: QueryResult): readonly Entry[] {
  switch (result.type) {
    case "entry":
      return result.entry === null ? [] : [result.entry];
    case "page":
      return result.entries;
    case "outline":
      return result.keys.map(({ entry }) => entry);
    case "range":
      return result.range.entries;
    case "transaction":
      return result.responses.flatMap(inResponse);
    case "events":
      return result.events.flatMap(({ entry, previous }) => (previous === null ? [entry] : [entry, previous]));
    default:
      return [];
  }
}

export function entriesIn(reply: ClientReply): readonly Entry[] {
  if (reply.type === "result") return inResult(reply.result);
  if (reply.type !== "outcome" || reply.outcome.type !== "txn") return [];
  return reply.outcome.responses?.flatMap(inResponse) ?? [];
}

/** The bytes of the keys and values in a result, or of the instances and nodes of a lookup. */
export function bytesRead(result: QueryResult): number {
  if (result.type === "instances")
    return [...result.instances, ...result.nodes].reduce((bytes, view) => bytes + sizeOf(view), 0);
  return inResult(result).reduce((bytes, { key, value }) => bytes + key.length + value.length, 0);
}

/** Adds the times at which the reply's keys expire. Called at once, because a later write may end their leases. */
export function withExpiries(store: Store, reply: ClientReply | PeerReply): ClientReply | PeerReply {
  if ((reply.type !== "result" && reply.type !== "outcome") || store.firstKeyExpiry === Infinity) return reply;
  const expiries = entriesIn(reply).flatMap(({ lease }) => {
    const expires = lease === null ? null : store.keyExpiry(lease);
    return lease === null || expires === null ? [] : [[lease, expires] as const];
  });
  return expiries.length === 0 ? reply : { ...reply, expiries };
}
