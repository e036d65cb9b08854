/** Hangs and resumes the regions of a local Synod by name. It reaches Synod only through the HTTP API. */
import { hang, isAnyHung, resume } from "./hangs.ts";

/** Sends a request to the gateway, with the permissions of the root token. */
export type Send = (path: string, init?: RequestInit) => Promise<Response>;

export type Action = "hang" | "resume";

/** @param lists the value of `SYNOD_REGIONS`. */
export const regionsIn = (lists: string): readonly string[] => [...new Set(lists.match(/[\w-]+/g))];

/** @throws {RangeError} if the region is not one of `regions`. */
export async function change(action: Action, region: string, regions: readonly string[], send: Send): Promise<void> {
  if (!regions.includes(region))
    throw new RangeError(`${action}: the region must be one of ${regions.join(", ")}, not ${JSON.stringify(region)}`);
  if (action === "resume") return resume(region);
  if (!isAnyHung()) await initialize(send);
  await hang(region);
}

/** A namespace's first write needs every region (SPEC F3). So `default` and `_system` get theirs before a hang. */
async function initialize(send: Send): Promise<void> {
  // No key has this revision, so the write changes nothing.
  const headers = { "if-match": `"${Number.MAX_SAFE_INTEGER}"` };
  await (await send("/kv/_", { method: "DELETE", headers })).arrayBuffer();
  // This request adds `default` to the list in `_system`.
  await (await send("/namespaces")).arrayBuffer();
}
