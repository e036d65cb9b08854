/** Skips time from one due moment to the next, and lets Synod and its workers finish at each. */
import { beginTestEpoch } from "../../src/support/test-hooks.ts";
import { agendaOf, type Agenda } from "./agenda.ts";
import { realNow, skip } from "./clock.ts";
import { liveInstances } from "./objects.ts";
import { expectsWorker } from "./workers.ts";

const pollMs = 3;
/** How long Synod's own work may take at least, however short the wait for handlers is. */
const ownWorkMs = 10_000;
const mostSeconds = 10 * 366 * 86_400;

export async function advance(seconds: number, { wait = 10 }: { wait?: number | undefined } = {}): Promise<void> {
  for (const [name, value] of Object.entries({ seconds, wait })) {
    if (typeof value !== "number" || !(value >= 0 && value <= mostSeconds))
      throw new RangeError(`advance: ${name} must be a number of seconds from 0 to ${mostSeconds}`);
  }
  const settling = new Settling(wait * 1000);
  for (let leftMs = Math.ceil(seconds * 1000); ;) {
    const nextAt = await settling.settle(leftMs === 0);
    if (leftMs === 0) return;
    const ms = Math.min(leftMs, Math.max(1, Math.ceil(nextAt - Date.now())));
    skip(ms);
    leftMs -= ms;
    beginTestEpoch();
    const sleepers = liveInstances().filter(({ alarmAt }) => alarmAt !== null);
    await Promise.all(sleepers.map(async (one) => one.visit((current) => current.setAlarm(current.alarmAt))));
  }
}

class Settling {
  readonly #waitMs: number;
  readonly #began = liveInstances();
  /** When the latest attempt of a queue was first seen, in real time. By queue and its number of claims. */
  readonly #runningSince = new Map<string, number>();

  constructor(waitMs: number) {
    this.#waitMs = waitMs;
  }

  /** Waits until nothing more happens without time passing. @returns when the next thing is due. */
  async settle(isLast: boolean): Promise<number> {
    let [idleSlots, workedAt] = [null as string | null, realNow()];
    for (;;) {
      const agendas = await readAgendas();
      await scheduler.wait(pollMs);
      if (this.#began.some(({ isDeleted }) => isDeleted)) throw new Error("advance: Synod was reset in the meantime");
      const queues = agendas.flatMap((agenda) => agenda.queues);
      const running = queues.filter(({ isRunning }) => isRunning);
      const isWorking =
        running.filter((queue) => this.#awaits(queue)).length > 0 ||
        queues.some(({ name, isReady }) => isReady && expectsWorker(name));
      if (isWorking) workedAt = realNow();
      const isDue = agendas.some(({ hasDueTimer, hasDueLease }) => hasDueTimer || (isLast && hasDueLease));
      const isBusy =
        isDue || liveInstances().some((one) => one.unfinished.size > 0 || (one.alarmAt ?? Infinity) <= Date.now());
      const nextAt = Math.min(...agendas.map((agenda) => agenda.nextAt));
      // The delivery to a handler that hangs never finishes, and neither does the traffic of a busy client.
      if (realNow() - workedAt > ownWorkMs) {
        for (const { unfinished } of liveInstances()) unfinished.clear();
        return nextAt;
      }
      const slots = isWorking || isBusy ? null : agendas.map(({ slot }) => slot).join();
      if (slots !== null && slots === idleSlots) return nextAt;
      idleSlots = slots;
    }
  }

  #awaits({ name, claims }: Agenda["queues"][number]): boolean {
    const since = this.#runningSince.get(`${name} ${claims}`) ?? realNow();
    this.#runningSince.set(`${name} ${claims}`, since);
    return realNow() - since < this.#waitMs;
  }
}

/** Leaves out the replicas that are behind. */
async function readAgendas(): Promise<readonly Agenda[]> {
  const replicas = liveInstances().filter(({ observed }) => observed.executor !== undefined);
  const all = (await Promise.all(replicas.map(async (one) => one.visit(agendaOf)))).filter((one) => one !== null);
  return all.filter((one) => !all.some(({ namespace, slot }) => namespace === one.namespace && slot > one.slot));
}
