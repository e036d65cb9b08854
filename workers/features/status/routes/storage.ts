/** What `/status` shows about the quota. Pure. */
import * as v from "valibot";
import type { ReplicaStatus } from "../../../../src/replica/messages.ts";
import { sizeText, stateOf, usageStates, usageText } from "../../../../src/store/settings/usage.ts";
import { limits } from "../../../../src/support/limits.ts";
import { about, fields, integer, named, type Json } from "../../../http/bodies/schemas.ts";
import { warningPhrases } from "../../../../src/support/text/phrases.ts";

export const storageSchema = named(
  "Storage",
  fields({
    usedBytes: about(
      "The number of bytes that the namespace stores, measured in the region whose copy is largest",
      integer,
    ),
    quotaBytes: about("The number of bytes that the namespace may store", integer),
    state: about(
      "The state is `near` once 80% of the quota is used. It is `exceeded` once the whole quota is used, and Synod then refuses writes that add data",
      v.picklist(usageStates),
    ),
  }),
);
type Storage = Json<typeof storageSchema>;

/** The size of the largest replica, and the quota of the most advanced one. Null if none has reported its size. */
export function storageOf(replicas: readonly (Pick<ReplicaStatus, "applied" | "details"> | null)[]): Storage | null {
  const usages = replicas
    .filter((one) => one !== null)
    .toSorted((a, b) => b.applied - a.applied)
    .flatMap(({ details }) => details?.usage ?? []);
  const [newest] = usages;
  if (newest === undefined) return null;
  const usage = { usedBytes: Math.max(...usages.map(({ usedBytes }) => usedBytes)), quotaBytes: newest.quotaBytes };
  return { ...usage, state: stateOf(usage) };
}

export function storageWarnings(storage: Storage | null): readonly string[] {
  if (storage === null) return [];
  const { state, usedBytes } = storage;
  const ofQuota = `${usageText(storage)}: ${warningPhrases.quota} ${state === "near" ? "will soon be" : "are"} refused`;
  const ofSize = `a replica stores more than ${sizeText(limits.store.reloadableBytes)}: if its rows are ever wrong, it may have no room to reload them`;
  return [...(state === "ok" ? [] : [ofQuota]), ...(usedBytes > limits.store.reloadableBytes ? [ofSize] : [])];
}
