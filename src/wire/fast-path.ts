/**
 * Fast decoders for the most frequent messages between gateways and replicas. A schema takes ten times as long. Each
 * decoder accepts exactly one form. It returns null for all others, which the schema then handles. Upholds W1.
 */
import * as v from "valibot";
import { revision } from "../support/brand.ts";
import { isByteString } from "../support/bytes.ts";
import { limits } from "../support/limits.ts";
import type { ClientReply, ReadRequest, WriteRequest } from "../replica/messages.ts";
import { decodeCommand } from "../store/commands/command-codec.ts";
import { isCount, isList } from "../support/json/json-shape.ts";
import { readOutcome } from "../store/commands/outcome-codec.ts";
import { readEntry } from "../store/engine/transactions/transaction-codec.ts";

type Fields = Readonly<Record<string, unknown>>;

/** @returns the fields of an object that has exactly `count` of them, else null. */
export function fieldsOf(value: unknown, count: number): Fields | null {
  if (typeof value !== "object" || value === null || isList(value)) return null;
  return Object.keys(value).length === count ? (value as Fields) : null;
}

/** A list whose items are decoded by `fast`, or by `schema` if that returns null. */
export const listOf = <T>(fast: (value: unknown) => T | null, schema: v.GenericSchema<unknown, T>) =>
  v.pipe(
    v.custom<readonly unknown[]>(isList, "not a list"),
    v.rawTransform<readonly unknown[], readonly T[]>(({ dataset, addIssue, NEVER }) => {
      const items: T[] = [];
      for (const item of dataset.value) {
        const read = fast(item);
        if (read !== null) {
          items.push(read);
          continue;
        }
        const parsed = v.safeParse(schema, item, { abortEarly: true });
        if (!parsed.success) {
          addIssue({ message: parsed.issues[0].message });
          return NEVER;
        }
        items.push(parsed.output);
      }
      return items;
    }),
  );

/** Decodes a write, which is sent as its command. Deadline 0 means that the replica sets one. */
export function readWrite(encoded: unknown): WriteRequest | null {
  const command = typeof encoded === "string" ? decodeCommand(encoded) : null;
  if (command === null || typeof encoded !== "string" || "type" in command) return null;
  const { deadline, ...rest } = command;
  return deadline === 0 ? { type: "write", ...rest } : { type: "write", ...rest, deadline, encoded };
}

/** Decodes a write, or the read of one key: linearizable, or local with any age. */
export function decodeFastRequest(value: unknown): WriteRequest | ReadRequest | null {
  const write = fieldsOf(value, 2);
  if (write !== null) return write["type"] === "write" ? readWrite(write["command"]) : null;
  const read = fieldsOf(value, 3);
  if (read?.["type"] !== "read") return null;
  const query = fieldsOf(read["query"], 2);
  const key = query?.["key"];
  if (query?.["type"] !== "get" || typeof key !== "string") return null;
  if (key.length > limits.requests.keyBytes + 512 || !isByteString(key)) return null;
  const get = { type: "get", key } as const;
  if (fieldsOf(read["consistency"], 1)?.["type"] === "linearizable") {
    return { type: "read", consistency: { type: "linearizable" }, query: get };
  }
  const local = fieldsOf(read["consistency"], 2);
  if (local?.["type"] !== "local" || local["maxAgeMs"] !== null) return null;
  return { type: "read", consistency: { type: "local", maxAgeMs: null }, query: get };
}

/** Decodes the outcome of a write, or the result of reading one key. */
export function decodeFastReply(value: unknown): Exclude<ClientReply, { readonly type: "batch" }> | null {
  const written = fieldsOf(value, 3);
  if (written !== null) {
    const outcome = written["type"] === "outcome" ? readOutcome(written["outcome"]) : null;
    const at = written["revision"];
    return outcome === null || !isCount(at) ? null : { type: "outcome", outcome, revision: revision(at) };
  }
  const read = fieldsOf(value, 4);
  if (read?.["type"] !== "result") return null;
  const { result, revision: at, ageMs } = read;
  const fields = fieldsOf(result, 2);
  if (fields?.["type"] !== "entry" || !isCount(at) || (ageMs !== null && !isCount(ageMs))) return null;
  const packed = fields["entry"];
  const entry = packed === null ? null : readEntry(packed);
  if (packed === undefined || (packed !== null && entry === null)) return null;
  return { type: "result", result: { type: "entry", entry }, revision: revision(at), ageMs };
}
