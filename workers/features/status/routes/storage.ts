/** What `/status` shows about the quota. Pure. */
import * as v from "valibot";
import type { ReplicaStatus } from "../../../../src/replica/messages.ts";
import { sizeText, stateOf, usageStates, usageText } from "../../../../src/store/settings/usage.ts";
import { limits } from "../../../../src/support/limits.ts";
import { about, fields, integer, named, type Json } from "../../../http/bodies/schemas.ts";
import { quoted, warning, type Warning } from "../../../../src/support/text/warnings.ts";
import type { AcceptorStatus } from "../../../replica-client/objects.ts";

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
    decisionBytes: about(
      "The number of bytes that the decisions take, apart from `usedBytes`. Present only if the quota also bounds decisions. Synod refuses new decisions once this number reaches `quotaBytes`",
      v.optional(integer),
    ),
  }),
);
type Storage = Json<typeof storageSchema>;

type AcceptorSizes = readonly (Pick<AcceptorStatus, "decisionBytes" | "databaseBytes"> | null)[];

/** The size of the decisions in the acceptor that has the most. Null if none has reported it. */
export function decisionBytesOf(acceptors: AcceptorSizes): number | null {
  const sizes = acceptors.flatMap((one) => one?.decisionBytes ?? []);
  return sizes.length === 0 ? null : Math.max(...sizes);
}

/** The size of the largest replica, and the quota of the most advanced one. Null if none has reported its size. */
export function storageOf(
  replicas: readonly (Pick<ReplicaStatus, "applied" | "details"> | null)[],
  acceptors: AcceptorSizes = [],
): Storage | null {
  const usages = replicas
    .filter((one) => one !== null)
    .toSorted((a, b) => b.applied - a.applied)
    .flatMap(({ details }) => details.usage ?? []);
  const [newest] = usages;
  if (newest === undefined) return null;
  const usage = { usedBytes: Math.max(...usages.map(({ usedBytes }) => usedBytes)), quotaBytes: newest.quotaBytes };
  const decisionBytes = newest.boundsDecisions ? decisionBytesOf(acceptors) : null;
  return { ...usage, state: stateOf(usage), ...(decisionBytes !== null && { decisionBytes }) };
}

const refusals = { near: "will soon be refused", exceeded: "are refused" };

export function storageWarnings(storage: Storage | null): readonly Warning[] {
  if (storage === null) return [];
  const { state, usedBytes } = storage;
  const ofSize = `a replica stores more than ${sizeText(limits.store.reloadableBytes)}: if its rows are ever wrong, it may have no room to reload them`;
  const ofReload = usedBytes > limits.store.reloadableBytes ? [warning("little-room", ofSize)] : [];
  if (state === "ok") return ofReload;
  const ofQuota = `${usageText(storage)}: writes that add data ${refusals[state]}`;
  return [warning(state === "near" ? "little-room" : "full-quota", ofQuota, { command: "synod quota" }), ...ofReload];
}

/** Warns of the two limits at which new decisions are refused: the quota (O10), and the size of an acceptor (O9). */
export function decisionWarnings(
  storage: Storage | null,
  acceptors: AcceptorSizes,
  namespace: string,
): readonly Warning[] {
  const bounds = [
    {
      subject: "the decisions take",
      usedBytes: storage?.decisionBytes ?? 0,
      quotaBytes: storage?.quotaBytes ?? Infinity,
      remedy: `Raise the quota with ${quoted("synod quota SIZE", namespace)}`,
      command: "synod quota SIZE",
    },
    {
      subject: "an acceptor stores",
      usedBytes: Math.max(0, ...acceptors.map((one) => one?.databaseBytes ?? 0)),
      quotaBytes: limits.store.fullAcceptorBytes,
      remedy: "Use another namespace for them",
      command: "synod status",
    },
  ];
  return bounds.flatMap(({ subject, remedy, command, ...usage }) => {
    const state = stateOf(usage);
    if (state === "ok") return [];
    const size = `${subject} ${sizeText(usage.usedBytes)} of ${sizeText(usage.quotaBytes)} allowed`;
    const message = `${size}: new decisions ${refusals[state]}. ${remedy}`;
    return [warning(state === "near" ? "little-room" : "full-decisions", message, { command })];
  });
}
