/** Reads the queues for `/metrics`. Its reads are local, so they need no majority and write no rows. */
import { onName, somewhere } from "../../../../src/tokens/needs.ts";
import { revision } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import type { QueueView } from "../../../../src/store/jobs/queues/next-start.ts";
import type { RequestContext } from "../../../context.ts";
import { may } from "../../../http/permissions/permit.ts";
import { listQueues, oldestReadyTimes } from "../../jobs/queues.ts";
import type { StatusJson } from "../../status/routes/schema.ts";
import { readAtNewest } from "./newest-replica.ts";

export interface ScrapedQueues {
  readonly queues: readonly QueueView[];
  /** By queue: since when its oldest ready job has waited, in ms since 1970. */
  readonly readyTimes: ReadonlyMap<string, number>;
  /** True if further queues may exist that are not in `queues`. */
  readonly truncated: boolean;
}

const none: ScrapedQueues = { queues: [], readyTimes: new Map(), truncated: false };

/** @returns the queues that the API token may read. Null if no replica answers in time. */
export async function scrapeQueues(context: RequestContext, status: StatusJson): Promise<ScrapedQueues | null> {
  return may(context, somewhere("jobs:read")) ? readAtNewest(context, status, none, readQueues) : none;
}

async function readQueues(context: RequestContext): Promise<ScrapedQueues> {
  const limit = limits.requests.metricsQueues;
  const visible: QueueView[] = [];
  let after: string | null = null;
  // A limited API token may see only a few queues of each page, so several pages are read.
  for (let pages = 0; pages < limits.requests.metricsQueuePages && visible.length < limit; pages += 1) {
    const page = await listQueues(context, { type: "local", maxAgeMs: null }, { after, limit });
    visible.push(...page.queues.filter(({ name }) => may(context, onName("jobs:read", name))));
    after = page.next;
    if (after === null) break;
  }
  const queues = visible.slice(0, limit);
  const readyTimes = await oldestReadyTimes(context, revision(0), queues);
  return { queues, readyTimes, truncated: after !== null || visible.length > limit };
}
