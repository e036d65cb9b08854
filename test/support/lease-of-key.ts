import type { Synod } from "../../src/client/index.ts";

/** The id of a key's lease, which the library's `Entry` does not show. */
export async function leaseOfKey(synod: Pick<Synod, "txn">, key: string): Promise<string> {
  // oxlint-disable-next-line unicorn/no-thenable -- a list, not a function
  const [result] = (await synod.txn({ then: [{ get: { key } }] })).results ?? [];
  const lease = result !== undefined && "get" in result ? result.get.keys?.[0]?.lease : undefined;
  if (lease === undefined) throw new Error(`the key ${key} has no lease`);
  return lease;
}
