/** Codec for a replica's status. */
import * as v from "valibot";
import type { ClientReply, ReplicaStatus } from "../replica/messages.ts";
import { reloadReasons } from "../store/engine/meta/reload.ts";
import { name, regionSchema, revisionSchema, setSchema, slotSchema, text, whole, type Decoded } from "./envelope.ts";
import { moreIn } from "./extension.ts";

/** The body of a status. Its details travel in the envelope. */
export const status = v.strictObject({
  region: regionSchema,
  applied: slotSchema,
  revision: revisionSchema,
  logTime: whole,
  firstKept: slotSchema,
  leading: v.boolean(),
  leader: v.nullable(regionSchema),
  waiting: whole,
  halted: v.nullable(text(1024)),
  digest: v.nullable(name),
});

const reason = v.picklist(reloadReasons);
const details = v.object({
  version: name,
  reloading: v.nullable(reason),
  lastReload: v.nullable(v.object({ reason, slot: slotSchema, at: whole, keptRows: v.boolean() })),
  usage: v.exactOptional(
    v.object({ usedBytes: whole, quotaBytes: whole, boundsDecisions: v.exactOptional(v.literal(true)) }),
  ),
  disputed: v.nullable(v.object({ slot: whole, regions: v.array(regionSchema) })),
  set: v.exactOptional(setSchema),
  failedLoads: v.exactOptional(v.object({ count: whole, retryAt: v.exactOptional(whole) })),
  unfinishedCopies: v.exactOptional(v.array(v.object({ region: regionSchema, beganAt: whole }))),
  restored: v.exactOptional(v.object({ id: text(256), time: whole, revision: whole })),
  restoring: v.exactOptional(text(256)),
  closed: v.exactOptional(v.literal(true)),
});

/** A reply as its body has it. */
export type SentReply =
  | Exclude<ClientReply, { readonly type: "status" }>
  | { readonly type: "status"; readonly status: Omit<ReplicaStatus, "details"> };

/** Adds the details from the envelope to a decoded status. */
export function withDetails(decoded: Decoded<SentReply>): Decoded<ClientReply> {
  if (!decoded.ok) return decoded;
  const { body } = decoded;
  if (body.type !== "status") return { ...decoded, body };
  const more = moreIn(decoded, details);
  if (more === null) return { ok: false, why: { type: "malformed", reason: "a status has details" } };
  return { ...decoded, body: { type: "status", status: { ...body.status, details: more } } };
}
