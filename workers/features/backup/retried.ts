/** Retries one step of a cron run. Otherwise a short stall of the system namespace would fail all its backups. */
import { limits } from "../../../src/support/limits.ts";
import { isSpent, pause, type RequestContext } from "../../context.ts";
import { Problem } from "../../http/responses/problems.ts";
import { deletedProblem } from "../../replica-client/tombstones.ts";

/** @param step must be idempotent. @throws the error of the last attempt. */
export async function retried<Value>(context: RequestContext, step: () => Promise<Value>): Promise<Value> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await step();
    } catch (error) {
      const mayPass = error instanceof Problem && deletedProblem(context) === null;
      if (!mayPass || attempt === limits.backup.backupAttempts || isSpent(context)) throw error;
      await pause(context, attempt * limits.log.askAgainMs);
    }
  }
}
