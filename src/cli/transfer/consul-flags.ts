/** Reads and writes the `Flags` of keys, which only Consul's API can set. */
import type { FlagsPageJson } from "../../client/json-types.ts";
import { decodeValue, percent } from "../../client/keys/encoding.ts";
import { readPages } from "../../client/transport/reads.ts";
import type { Transport } from "../../client/transport/transport.ts";
import { byteString, textOf } from "../../support/bytes.ts";
import { limits } from "../../support/limits.ts";
import { CommandError } from "../../program/errors.ts";
import { inBatches } from "./batches.ts";
import { quoted, type KeyRecord } from "./records.ts";

/** The flags that are not 0, by the `byteString` of their key. */
export async function readFlags(
  transport: Transport,
  prefix: string,
  revision: number,
): Promise<ReadonlyMap<string, string>> {
  const flags = new Map<string, string>();
  const query = { prefix: percent(prefix, "the prefix"), revision };
  for await (const page of readPages<FlagsPageJson>(transport, "/flags", {}, query)) {
    for (const one of page.keys) flags.set(byteString(decodeValue(one.key, one.keyEncoding)), one.flags);
  }
  return flags;
}

/** A record, and the revision at which the store's key got its value. */
export type StoredRecord = KeyRecord & { readonly revision: number };

/** Sets the non-zero flags, on condition that each key is unchanged since its `revision`. @throws {CommandError} */
export async function writeFlags(transport: Transport, records: readonly StoredRecord[]): Promise<void> {
  const flagged = records.filter(({ consulFlags }) => consulFlags !== undefined);
  for await (const batch of inBatches(flagged, limits.compat.consulOperations)) {
    const body = `[${batch.map(operationOf).join(",")}]`;
    const signal = AbortSignal.timeout(Math.min(transport.timeoutMs, 2 ** 31 - 1));
    const response = await transport.open("/v1/txn", { method: "PUT", body, signal }).catch((error: unknown) => {
      throw signal.aborted ? transport.unreachable(error) : error;
    });
    if (response.ok) await transport.refusePage(response);
    const reason = (await response.text().catch(() => "")).trim().slice(0, 300);
    if (!response.ok) throw new CommandError(`Consul's flags could not be set (${response.status}): ${reason}`);
  }
}

/** Builds the JSON as text, because a JavaScript number would round the 64-bit flags. */
function operationOf({ key, value, consulFlags, revision }: StoredRecord): string {
  const name = textOf(key);
  if (name === null) throw new CommandError(`the key ${quoted(key)} has Consul's flags, but is not UTF-8`);
  const fields = JSON.stringify({ Verb: "cas", Key: name, Value: value.toBase64(), Index: revision });
  return `{"KV":${fields.slice(0, -1)},"Flags":${consulFlags}}}`;
}
