/** Writes and follow-up jobs that Synod applies together with the result of a job (SPEC J2). Sends nothing. */
import { followUpJob } from "./new-job.ts";
import { jsonOf } from "../arguments/json.ts";
import type { NewJobJson } from "../json-types.ts";
import type { Operation } from "../keys/operation.ts";
import { checkArgument, is, knownOptions } from "../arguments/options.ts";

/** The argument of `job.withResult`: the writes and new jobs that Synod applies together with a job's result. */
export interface Effects {
  /**
   * Writes to keys. Create them with `op.put`, `op.add` or `op.delete`, without the option `if`. Operations in the JSON
   * format of `POST /txn` also work.
   */
  readonly writes?: readonly object[] | undefined;
  /**
   * The jobs to add. Each job has a `queue`, its `data`, and any options of `enqueue`. Where `enqueue` would throw
   * `job-key-reused`, Synod adds the job as a dead job without a key.
   */
  readonly jobs?: readonly (NewJobJson & { readonly queue: string })[] | undefined;
}

/** The effects as fields of the request that reports the job's result. */
export interface EffectsJson {
  readonly writes?: readonly unknown[];
  readonly jobs?: readonly unknown[];
}

/**
 * Appends copies of `given`, because the handler may change its objects afterwards.
 * @throws {SynodError} `invalid-argument`
 */
export function withEffects(earlier: EffectsJson, given: Effects): EffectsJson {
  checkArgument("job.withResult: the effects", given, is.object);
  const effects = knownOptions("job.withResult", given, { writes: is.listOf(is.object), jobs: is.listOf(is.object) });
  const copy = (values: readonly unknown[] = []): readonly unknown[] => JSON.parse(jsonOf(values)) as unknown[];
  const writes = (earlier.writes ?? []).concat(
    copy(effects.writes?.map((one) => ("resultOf" in one ? (one as Operation<unknown>).body : one))),
  );
  const jobs = (earlier.jobs ?? []).concat(copy(effects.jobs?.map(followUpJob)));
  return { ...(writes.length > 0 && { writes }), ...(jobs.length > 0 && { jobs }) };
}
