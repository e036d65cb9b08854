/**
 * Guesses in which pushed queues the commands of a step will create jobs, so that the pusher's claims can share their
 * batch (SPEC J82). A wrong guess costs an empty claim in that batch. A missed job is claimed in the next one.
 */
import type { JobCommand } from "../../store/jobs/commands.ts";
import { scheduleCodec, scheduleKey } from "../../store/jobs/schedules/record.ts";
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
      return (command.adds ?? []).flatMap((add) => queuesOf(store, add));
    case "schedule": {
      const { command: inner } = command;
      const starts = inner.type === "start" || (inner.type === "fire" && inner.times.length > 0);
      const entry = starts ? store.get(scheduleKey(inner.schedule)) : null;
      if (entry === null) return [];
      const { kind, name } = scheduleCodec.read(entry.value).target;
      return kind === "job" ? [name] : [];
    }
    default:
      return [];
  }
}
