/** The handler of the cron trigger: scheduled backups to the bucket `BACKUPS`. */
import { limits } from "../../src/support/limits.ts";
import { systemNamespace } from "../../src/support/names/system-namespace.ts";
import { requestTimer } from "../adapters/timers.ts";
import { contextFrom } from "../arrival.ts";
import type { Bindings } from "../bindings.ts";
import { BucketArchive } from "../features/backup/bucket.ts";
import { cronRun } from "../features/backup/cron-run.ts";
import { systemContext } from "../replica-client/system.ts";

/** @throws {Error} if a backup has failed, so that the platform shows the run as failed. */
export async function scheduled(
  controller: Partial<Pick<ScheduledController, "noRetry">> | null | undefined,
  env: Bindings,
  execution: Pick<ExecutionContext, "waitUntil">,
): Promise<void> {
  // Each repeated run would count as another failure, and a namespace pauses after several. The next trigger is the retry.
  // An app that calls this function outside a cron trigger may have no real controller.
  controller?.noRetry?.();
  if (env.BACKUPS === undefined) throw new Error("scheduled backups need an R2 bucket with the binding BACKUPS");
  const days = Number(env.SYNOD_BACKUP_DAYS ?? limits.backup.backupDays);
  if (!(days > 0)) throw new Error("SYNOD_BACKUP_DAYS must be a number of days above 0");
  const archive = new BucketArchive(env.BACKUPS);
  const system = systemContext(contextFrom(env, { namespace: systemNamespace, region: "" }, execution, requestTimer));
  const context = { ...system, callsLeft: (): number => system.callsLeft() - archive.calls };
  const { failed } = await cronRun(context, archive, days * 86_400_000);
  if (failed.length > 0) throw new Error(`no backup of ${failed.map(({ namespace }) => namespace).join(", ")}`);
}
