/** Merges a partial change into the record of an instance, as a JSON Merge Patch (RFC 7396) does. Pure. Upholds S36. */
import { unnamedEndOfTls, usesTls } from "../support/names/tls.ts";
import type { InstanceRecord } from "./model.ts";
import { instanceRecord, type Unvalidated } from "./records.ts";
import { isRejected, rejected, type Rejected } from "./validation.ts";

type Replaced = "address" | "port" | "protocol" | "tags" | "region" | "ttlMs" | "checks";

/** The fields that change. They are validated as part of the merged record. */
export interface InstancePatch extends Partial<Pick<Unvalidated<InstanceRecord>, Replaced>> {
  /** Null removes a name, or all names. */
  readonly meta?: Readonly<Record<string, unknown>> | null;
  readonly weights?: Partial<InstanceRecord["weights"]>;
}

export function patched(before: InstanceRecord, patch: InstancePatch): InstanceRecord | Rejected {
  const pairs = Object.entries({ ...(patch.meta !== null && before.meta), ...patch.meta }).filter(
    ([, value]) => value !== null,
  );
  const weights = { ...before.weights, ...patch.weights };
  const after = instanceRecord({ ...before, ...patch, meta: Object.fromEntries(pairs), weights });
  if (isRejected(after)) return after;

  const namesEnd = "ttlMs" in patch || "checks" in patch;
  if (namesEnd && after.ttlMs === null && after.checks.length === 0) {
    return rejected("an instance needs a ttl or a check. Got null or an empty list, which would leave it with neither");
  }
  if (usesTls(before) && !usesTls(after) && patch.meta?.["scheme"] === undefined) {
    return rejected(unnamedEndOfTls);
  }
  return after;
}
