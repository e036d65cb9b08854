/** Adds the hash of each replica's data to a status, for `GET /status?digest=true`. */
import { limits } from "../../../../src/support/limits.ts";
import { warning, type Warning } from "../../../../src/support/text/warnings.ts";
import type { RequestContext } from "../../../context.ts";
import { replicaStatus } from "../../../replica-client/objects.ts";
import { digestWarnings } from "./rows.ts";
import type { StatusJson } from "./schema.ts";
import { forNamespace, lagOf, listed } from "./summary.ts";

const missingDigest = (region: string): Warning =>
  warning("missing-digest", `the replica in ${region} has not returned its digest: ask again`, {
    region,
    command: "synod status --digest",
  });

/** Asks only the replicas that have just answered, so that a region that hangs does not cost the long timeout. */
export async function withDigests(context: RequestContext, status: StatusJson): Promise<StatusJson> {
  const missing: Warning[] = [];
  const hashed = await Promise.all(
    status.replicas.map(async (replica) => {
      if (!replica.reachable) return replica;
      const answer = await replicaStatus(context, replica.region, true, {}, limits.requests.statusDigestMs);
      if (answer === null) missing.push(missingDigest(replica.region));
      if (answer === null || answer.digest === null) return replica;

      // The replica may have applied further slots since its first answer. The digest belongs to the later slot.
      const { applied, revision, digest } = answer;
      return { ...replica, applied, revision, digest };
    }),
  );

  const replicas = hashed.map((one) => (one.applied === undefined ? one : { ...one, lag: lagOf(one.applied, hashed) }));
  const all = [...status.warningDetails, ...forNamespace([...missing, ...digestWarnings(replicas)], status.namespace)];
  return { ...status, replicas, ...listed(all) };
}
