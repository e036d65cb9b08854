/** Fetches the pages of a scheduled backup, with retries, and within the subrequests of the cron run. */
import type { BackupSource } from "../../../src/backup/write.ts";
import { limits } from "../../../src/support/limits.ts";
import { isSpent, pause, type RequestContext } from "../../context.ts";
import { Problem } from "../../http/responses/problems.ts";
import { firstPage, hasMoreRows, laterPage } from "./pages.ts";

/**
 * Each page of decisions may be twice as long as the last one, until its bytes end it. Many open
 * proposals end a page early, and the other acceptors would read the rest of a long page in vain.
 * @param onLarge is awaited if the rows need a second page. If the replica drops its state meanwhile, `writeBackup`
 * starts again.
 */
export function sourceOf(context: RequestContext, onLarge: () => Promise<void>): BackupSource {
  let lastLines = 0;
  const page: BackupSource["page"] = async (cursor) => {
    const fetched = await pageOf(context, cursor, Math.max(limits.log.messagePageRows, 2 * lastLines));
    lastLines = fetched === "gone" ? 0 : fetched.lines.length;
    if (cursor === null && fetched !== "gone" && hasMoreRows(fetched)) await onLarge();
    return fetched;
  };
  return { namespace: context.namespace, replica: null, page };
}

async function pageOf(
  context: RequestContext,
  cursor: string | null,
  mostDecisions: number,
): ReturnType<BackupSource["page"]> {
  for (let attempt = 1; ; attempt += 1) {
    if (isSpent(context)) throw new Error("the run has used its calls: raise SYNOD_SUBREQUESTS");
    // A long page may have been too slow for a call, so a retry asks for a short one.
    const rows = attempt === 1 ? mostDecisions : limits.log.messagePageRows;
    try {
      return await (cursor === null ? firstPage(context, null) : laterPage(context, cursor, rows));
    } catch (error) {
      if (!(error instanceof Problem) || (cursor === null && attempt === limits.backup.backupAttempts)) throw error;
      if (error.code === "catching-up" && attempt === limits.backup.backupAttempts) throw error;
      // After "gone", `writeBackup` starts again from the first page, possibly at another replica.
      if (error.code === "backup-gone" || attempt === limits.backup.backupAttempts) return "gone";
      await pause(context, attempt * limits.log.askAgainMs);
    }
  }
}
