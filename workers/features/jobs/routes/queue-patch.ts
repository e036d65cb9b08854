/**
 * The body of `PATCH /queues/{queue}`. With `application/json`, a given object replaces the stored one. A merge patch
 * adds to it. The store replaces whole settings, so of two simultaneous patches of one object, one can undo the other.
 */
import * as v from "valibot";
import type { RequestContext } from "../../../context.ts";
import type { ParsedJson } from "../../../http/bodies/bodies.ts";
import { faultText, readBy } from "../../../http/bodies/field-faults.ts";
import { mergePatchBody } from "../../../http/bodies/merge-patch.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { queueNamed } from "../queues.ts";
import { rateEntries, settingsSchema, settingsToJson, type SentSettings } from "./queue-settings.ts";

const partOfRate = v.optional(v.nullable(v.partial(v.strictObject(rateEntries))));
const patchSchema = v.strictObject({ ...settingsSchema.entries, rate: partOfRate, ratePerGroup: partOfRate });

type Patch = v.InferOutput<typeof patchSchema>;

export const queuePatchBody = mergePatchBody<Patch>(settingsSchema, patchSchema);

const objectNames = ["backoff", "rate", "ratePerGroup"] as const;

/** The settings that a patch writes. @throws {Problem} if neither the patch nor the queue has a field of a rate. */
export async function settingsIn(
  context: RequestContext,
  queue: string,
  body: ParsedJson<Patch>,
  merges: boolean,
): Promise<SentSettings> {
  // `body.value` has the defaults of the schema, which would replace stored fields.
  const sent = body.sent as Patch;
  const partial = merges ? objectNames.filter((name) => (sent[name] ?? null) !== null) : [];
  const found = partial.length === 0 ? null : await queueNamed(context, { type: "linearizable" }, queue);
  const stored = found && settingsToJson(found.settings);
  const merged = Object.fromEntries(partial.map((name) => [name, { ...stored?.[name], ...sent[name] }]));
  const read = readBy(settingsSchema, { ...sent, ...merged });
  if (!read.ok) throw new Problem("invalid-body", faultText(read.fault, "the body"));
  return read.value;
}
