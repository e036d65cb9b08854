/**
 * All limits and waiting times with their reasons, in one file for each subject under `limits/`. Sizes are in bytes and
 * times in milliseconds, unless the name says otherwise. Synod enforces them itself, because the local runtime does not
 * enforce the platform's limits.
 */
import { backupLimits } from "./limits/backup.ts";
import { compatLimits } from "./limits/compat.ts";
import { decisionLimits } from "./limits/decisions.ts";
import { digestLimits } from "./limits/digests.ts";
import { gatewayLimits } from "./limits/gateway.ts";
import { jobLimits } from "./limits/jobs.ts";
import { logLimits } from "./limits/log.ts";
import { memoryLimits } from "./limits/memory.ts";
import { rateLimitLimits } from "./limits/rate-limits.ts";
import { regionLimits } from "./limits/regions.ts";
import { serviceLimits } from "./limits/services.ts";
import { renewalLimits } from "./limits/renewals.ts";
import { requestLimits } from "./limits/requests.ts";
import { sharingLimits } from "./limits/sharing.ts";
import { storeLimits } from "./limits/store.ts";
import { timeLimits } from "./limits/time.ts";
import { tokenLimits } from "./limits/tokens.ts";
import { watchLimits } from "./limits/watching.ts";

export const limits = {
  requests: requestLimits,
  services: serviceLimits,
  store: storeLimits,
  renewals: renewalLimits,
  jobs: jobLimits,
  log: logLimits,
  decisions: decisionLimits,
  regions: regionLimits,
  digests: digestLimits,
  memory: memoryLimits,
  watches: watchLimits,
  gateway: gatewayLimits,
  time: timeLimits,
  tokens: tokenLimits,
  compat: compatLimits,
  backup: backupLimits,
  sharing: sharingLimits,
  rateLimits: rateLimitLimits,
} as const;
