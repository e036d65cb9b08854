/**
 * Guesses in which pushed queues the commands of a step will create jobs, so that the pusher's claims can share their
 * batch (SPEC J82). A wrong guess costs an empty claim in that batch. A missed job is claimed in the next one.
 */
import type { JobCommand } from "../../store/jobs/commands.ts";
import { scheduleCodec, scheduleKey } from "../../store/jobs/schedules/record.ts";
import type { AttemptReport } from "../../store/jobs/queues/job-commands.ts";
import { recordKey } from "../../store/jobs/storage/keys.ts";
import { readJob } from "../../store/jobs/storage/record.ts";
import { needsOf, readSteps } from "../../store/jobs/workflows/definition.ts";
import { pinnedKey, runOfId, workflowKey } from "../../store/jobs/workflows/keys.ts";
import type { ByteString } from "../../support/brand.ts";
import type { Store } from "../../store/store.ts";

type Records = Pick<Store, "get" | "queue">;

export function expectedQueues(store: Records, commands: readonly JobCommand[]): readonly string[] {
  return [...new Set(commands.flatMap((command) => queuesOf(store, command)))].filter((queue) => {
    const { settings, state } = store.queue(queue);
    const isPushed = settings.push !== null || settings.declared !== null;
    // The jobs of a backlog are claimed with reports (J78).
    return isPushed && !settings.paused && (state.waiting === 0 || state.running === 0);
  });
}

function queuesOf(store: Records, command: JobCommand): readonly string[] {
  switch (command.type) {
    case "add":
      return command.jobs.some(({ delayMs }) => delayMs === 0) ? [command.queue] : [];
    case "exchange":
      return command.report === null ? [] : queuesOf(store, command.report);
    case "report":
      return [...(command.adds ?? []).flatMap((add) => queuesOf(store, add)), ...nextInRun(store, command.reports[0])];
    case "run":
      return command.command.type === "start" ? queuesAfter(store, workflowKey(command.command.workflow), null) : [];
    case "schedule": {
      const { command: inner } = command;
      const starts = inner.type === "start" || (inner.type === "fire" && inner.times.length > 0);
      const entry = starts ? store.get(scheduleKey(inner.schedule)) : null;
      if (entry === null) return [];
      const { kind, name } = scheduleCodec.read(entry.value).target;
      return kind === "job" ? [name] : queuesAfter(store, workflowKey(name), null);
    }
    default:
      return [];
  }
}

/** One report stands for all of its command, so that a guess reads a fixed number of records. */
function nextInRun(store: Records, report: AttemptReport | undefined): readonly string[] {
  const entry = report?.update.type === "done" ? store.get(recordKey(report.queue, report.job)) : null;
  const part = entry && readJob(entry.value).part;
  const run = part && runOfId(part.run);
  return part && run ? queuesAfter(store, pinnedKey(run), part.step) : [];
}

/** The queues of the steps that need the step `done`, or with null of the first steps. */
function queuesAfter(store: Records, workflow: ByteString, done: string | null): readonly string[] {
  const entry = store.get(workflow);
  return (entry === null ? [] : readSteps(entry.value)).flatMap((step) => {
    const isNext = done === null ? needsOf(step).length === 0 && !step.onFailure : needsOf(step).includes(done);
    return isNext && step.type === "jobs" ? [step.queue] : [];
  });
}
