/**
 * A request that was closed, has timed out or has lost its connection is no stopped handler. If the replica reported its
 * end at once, a refund could overtake the charge that still runs. So the attempt at such a step of a workflow lasts
 * until the handler reports by itself, or for one more lease (SPEC J110). Called only by `attempt-runner.ts`.
 */
import { recordKey } from "../../../../src/store/jobs/storage/keys.ts";
import { readJob, type JobRecord } from "../../../../src/store/jobs/storage/record.ts";
import { isCleanUp, readSteps } from "../../../../src/store/jobs/workflows/definition.ts";
import { pinnedKey, runOfId } from "../../../../src/store/jobs/workflows/keys.ts";
import { limits } from "../../../../src/support/limits.ts";
import { pause, type PushPlatform } from "./push-platform.ts";
import type { Attempt } from "./sent-attempts.ts";

export async function awaitSilentHandler(platform: PushPlatform, attempt: Attempt, leaseMs: number): Promise<void> {
  const until = platform.now() + leaseMs;
  const record = runningRecord(platform, attempt);
  if (record === null || !isAwaited(platform, record)) return;

  while (platform.now() < until && !platform.hasLeft() && runningRecord(platform, attempt) !== null)
    await pause(platform, Math.min(limits.jobs.restartCheckMs, until - platform.now()));
}

/** Null if the attempt has ended. */
function runningRecord({ store }: PushPlatform, { queue, job, token }: Attempt): JobRecord | null {
  const entry = store.get(recordKey(queue, job));
  const record = entry === null ? null : readJob(entry.value);
  return record?.state === "running" && record.token === token ? record : null;
}

/** True if the job's run has cancelled it (J39), or has a clean-up. Other jobs are retried without this delay. */
function isAwaited({ store }: PushPlatform, { part, cancelling }: JobRecord): boolean {
  const run = part === null ? null : runOfId(part.run);
  const pinned = run === null ? null : store.get(pinnedKey(run));
  return pinned !== null && (cancelling || readSteps(pinned.value).some(isCleanUp));
}
