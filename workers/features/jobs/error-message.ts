/** The message of a job's error, as the API shows it. Stored messages cannot change, because the log must replay (SPEC L3). */
import type { JobError } from "../../../src/store/jobs/storage/record.ts";
import { jobErrorPhrases } from "../../../src/support/text/phrases.ts";

/** A replica renews the leases of its pushes while it runs, so their expiry is not the handler's fault. */
export const shownMessage = ({ message, worker }: Pick<JobError, "message" | "worker">): string =>
  worker?.startsWith("push/") === true && message.startsWith(jobErrorPhrases.leaseExpired)
    ? `${jobErrorPhrases.leaseExpired}Synod restarted, as in a deployment, or was cut off, and the handler did not report afterwards`
    : message;
