/** One queue for each way in which an attempt can go wrong. The same handlers run in Node and in a Worker. */
import type { RunningJob } from "../../src/client/index.ts";

const sleep = async (ms: number): Promise<void> => new Promise((resolve) => void setTimeout(resolve, ms));

async function untilAborted({ signal }: RunningJob): Promise<void> {
  while (!signal.aborted) await sleep(20);
}

export const failingHandlers = {
  throws: { attempts: 1, handler: async () => Promise.reject(new Error("no mailbox")) },
  "obeys-timeout": { attempts: 1, timeout: 3, handler: untilAborted },
  "ignores-timeout": { attempts: 1, timeout: 3, handler: async () => sleep(4000) },
  hangs: { attempts: 1, timeout: 3, lease: 10, handler: async () => sleep(3_600_000) },
  large: { attempts: 1, handler: () => "x".repeat(70_000) },
  cancelled: {
    attempts: 1,
    handler: async (job: RunningJob) => {
      await job.store.put("started", "");
      await untilAborted(job);
    },
  },
  restarted: {
    attempts: 1,
    lease: 600,
    handler: async ({ store }: RunningJob) => {
      await store.put("started", "");
      while ((await store.get("restarted").catch(() => null)) === null) await sleep(200);
    },
  },
};
