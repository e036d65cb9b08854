/** A later version of a user's Worker, with a new queue, a new schedule and a wrong one. Its handlers print a line. */
import { jobs } from "../../../../workers/package.ts";

export { Acceptor, Checker, Clock, default, Replica } from "../../../../workers/package.ts";

const announce = (queue: string): void => console.log(`the handler of ${queue} has run`);

export const Jobs = jobs(
  { invoice: () => announce("invoice"), digest: () => announce("digest") },
  {
    namespaces: ["default", "shop-*"],
    schedules: {
      digest: { every: 3600, job: { queue: "digest" } },
      short: { cron: "0 9 * *", zone: "UTC", job: { queue: "digest" } },
    },
  },
);
