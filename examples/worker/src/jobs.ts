/** The background work of the app: a handler for each queue, two workflows and a schedule. */
import type { RunningJob, StepData } from "synod";
import { jobs } from "synod/worker";

type OrderStep = RunningJob<StepData<{ item: string }>>;
type TrialStep = RunningJob<StepData<{ user: string }>>;

// A handler that throws is tried again. What it returns is the result of the job.
export const Jobs = jobs(
  {
    mail: {
      attempts: 5,
      handler: async (job: RunningJob<{ userId: string; failOnce?: boolean }>) => {
        if (job.data.failOnce && job.attempt === 1) throw new Error("the mail server is busy");
        return `sent to ${job.data.userId}`;
      },
    },
    charge: async (job: OrderStep) => `charged for ${job.data.input.item}`,
    ship: async (job: OrderStep) => `shipped ${job.data.input.item}`,
    // A step that has failed may still have taken effect. So look the work up by your own key, and undo what you find.
    refund: async (job: OrderStep) => `refunded any payment for ${job.data.input.item}`,
    recall: async (job: OrderStep) => `recalled any parcel with ${job.data.input.item}`,
    // The mail is a separate job, so the trial ends on time even if the mail fails.
    remind: async (job: TrialStep) => {
      job.withResult({ jobs: [{ queue: "mail", data: { userId: job.data.input.user } }] });
      return `reminded ${job.data.input.user}`;
    },
    expire: async (job: TrialStep) => {
      await job.store.put(`plans/${job.data.input.user}`, "free");
    },
    report: async (job: RunningJob) => {
      await job.store.put("last-report", new Date().toISOString());
    },
  },
  {
    // Synod stores these, and follows each deployment. The compiler checks the names of the queues.
    workflows: {
      order: {
        steps: {
          charge: { queue: "charge" },
          ship: { queue: "ship", after: ["charge"] },
          // These run if a step fails, or after `run.cancel({ cleanUp: true })`.
          refund: { queue: "refund", onFailure: true },
          recall: { queue: "recall", onFailure: true },
        },
      },
      trial: {
        steps: {
          use: { sleep: 11 * 86_400 },
          remind: { queue: "remind", after: ["use"] },
          decide: { sleep: 3 * 86_400, after: ["remind"] },
          expire: { queue: "expire", after: ["decide"] },
        },
      },
    },
    // A schedule that fires every minute would use up Cloudflare's free plan.
    schedules: {
      report: { cron: "0 9 * * *", zone: "Europe/Berlin", job: { queue: "report" } },
    },
  },
);
