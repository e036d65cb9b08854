/** Sets schedules in a store, and fires them as a replica would. */
import { dueSchedules } from "../../../../../src/planning/due-schedules.ts";
import { readJob } from "../../../../../src/store/jobs/storage/record.ts";
import type { ScheduleCommand, ScheduleResult } from "../../../../../src/store/jobs/schedules/commands.ts";
import { scheduleCodec, scheduleKey } from "../../../../../src/store/jobs/schedules/record.ts";
import type {
  ScheduleRecord,
  ScheduleSettings,
  ScheduleTarget,
} from "../../../../../src/store/jobs/schedules/record.ts";
import { Flows, queue } from "../../../../support/store/workflow-driver.ts";

export const target: ScheduleTarget = { ...scheduleCodec.defaults.target, name: queue };

export const setting = (settings: Partial<ScheduleSettings>, schedule = "nightly"): ScheduleCommand => ({
  type: "set",
  schedule,
  settings: { cron: "@hourly", zone: "UTC", missed: "latest", overlap: "allow", jitterMs: 0, target, ...settings },
});

export class Schedules extends Flows {
  /** Moves the clock while no replica runs. */
  at(time: number): this {
    this.now = time;
    return this;
  }

  propose(commands: readonly ScheduleCommand[]): void {
    for (const command of commands) this.answer({ type: "schedule", command }, "schedule");
  }

  steer(type: "pause" | "resume" | "start"): ScheduleResult {
    return this.answer({ type: "schedule", command: { type, schedule: "nightly" } }, "schedule");
  }

  put(settings: Partial<ScheduleSettings> = {}, schedule?: string): this {
    this.propose([setting(settings, schedule)]);
    this.runUntil(this.now);
    return this;
  }

  runUntil(end: number): void {
    while (this.store.firstTimer("scheduleTimers") <= end) {
      this.now = Math.max(this.now, this.store.firstTimer("scheduleTimers"));
      this.propose(dueSchedules(this.store, this.now));
    }
    this.now = end;
  }

  get record(): ScheduleRecord | null {
    const entry = this.store.get(scheduleKey("nightly"));
    return entry === null ? null : scheduleCodec.read(entry.value);
  }

  /** The planned times of the waiting jobs, in the order of the queue. */
  planned(): readonly string[] {
    const { jobs } = this.store.jobs({ queue, which: "waiting", after: null, limit: 1000 });
    return jobs.map(({ value }) => readJob(value).key?.split("@")[1] ?? "");
  }
}
