/** Skips time from one due moment to the next, and lets Synod and its workers finish at each. */
import { millisecondsWarning } from "../../src/client/arguments/mistakes.ts";
import { requestId, type LeaseId } from "../../src/support/brand.ts";
import { beginTestEpoch } from "../../src/support/test-hooks.ts";
import { isAnyHung } from "../local/hangs.ts";
import { agendaOf, type Agenda } from "./agenda.ts";
import { realNow, requireOwnClock, skip } from "./clock.ts";
import { liveInstances, type Instance } from "./objects.ts";
import { awakeInstances, renewAlarms } from "./outage.ts";
import { everHadWorker, expectsRenewal, expectsWorker, hadWorker } from "./workers.ts";

const pollMs = 3;
/** Calls to a hung region are always unfinished. So during a hang, Synod counts as idle if its log rests for this long. */
const hangPollMs = 100;
/** How long Synod's own work may take after the wait for handlers. The delivery of a job is such work. */
const ownWorkMs = 10_000;
const mostSeconds = 10 * 366 * 86_400;

type Warn = (warning: string) => void;

type ReplicaAgenda = Agenda & { readonly replica: Instance };

/** @returns true if time has moved on without a job or a renewal that some process might have owed. */
export async function advance(seconds: number, given: number | undefined, warn: Warn): Promise<boolean> {
  const wait = given ?? 10;
  for (const [name, value] of Object.entries({ seconds, wait })) {
    if (typeof value !== "number" || !(value >= 0 && value <= mostSeconds))
      throw new RangeError(`advance: ${name} must be a number of seconds from 0 to ${mostSeconds}`);
    const warning = millisecondsWarning(`advance: ${name === "wait" ? name : "the duration"}`, value);
    if (warning !== null) warn(warning);
  }
  const settling = new Settling(wait * 1000, warn);
  let hasLeftWork = false;
  for (let [leftMs, stoppedAt] = [Math.ceil(seconds * 1000), Date.now()]; ;) {
    const agendas = await settling.settle(stoppedAt, leftMs === 0);
    hasLeftWork ||= agendas.some(hasWork);
    if (leftMs === 0) return hasLeftWork;
    const nextAt = Math.min(...agendas.map((agenda) => agenda.nextAt));
    requireOwnClock("advance");
    const ms = Math.min(leftMs, Math.max(1, Math.ceil(nextAt - Date.now())));
    skip(ms);
    leftMs -= ms;
    stoppedAt = Date.now();
    beginTestEpoch();
    await renewAlarms();
    for (const { replica, live } of agendas)
      if (live.length > 0) await replica.visit((current) => renew(current, live));
  }
}

const hasOwnWork = ({ unfinished, alarmAt }: Instance): boolean =>
  (unfinished.size > 0 && !isAnyHung()) || (alarmAt ?? Infinity) <= Date.now();

const hasWork = ({ queues, unrenewed }: Agenda): boolean =>
  unrenewed.length > 0 || queues.some(({ name, isReady, isRunning }) => isRunning || (isReady && everHadWorker(name)));

/** Sends the renewals that the owners would have sent in the skipped time. Must be called inside the object. */
function renew({ observed }: Instance, leases: readonly LeaseId[]): void {
  const executor = observed.executor?.();
  if (!executor?.running) return;
  const { core, row } = executor.running;
  // After a skip the leader seems silent, so a follower with a write would take over.
  if (core.leaderFor(row.region) !== row.region) return;
  for (const lease of leases) {
    const request = {
      type: "write",
      id: requestId(`test/${crypto.randomUUID()}`),
      operation: { type: "renew", lease },
    } as const;
    executor.request(
      row,
      (handle) => ({ type: "client", handle, request }),
      () => undefined,
    );
  }
}

class Settling {
  readonly #waitMs: number;
  readonly #began = liveInstances();
  /** When the latest attempt of a queue was first seen, in real time. By queue and its number of claims. */
  readonly #runningSince = new Map<string, number>();

  readonly #warn: Warn;
  readonly #warned = new Set<string>();

  constructor(waitMs: number, warn: Warn) {
    this.#waitMs = waitMs;
    this.#warn = warn;
  }

  /** Waits until nothing more happens without time passing. */
  async settle(stoppedAt: number, isLast: boolean): Promise<readonly ReplicaAgenda[]> {
    let [idleSlots, workedAt] = [null as string | null, realNow()];
    for (;;) {
      const agendas = await readAgendas(stoppedAt);
      await scheduler.wait(isAnyHung() ? hangPollMs : pollMs);
      if (this.#began.some(({ isDeleted }) => isDeleted)) throw new Error("advance: Synod was reset in the meantime");
      const queues = agendas.flatMap((agenda) => agenda.queues);
      const running = queues.filter(({ isRunning }) => isRunning);
      const late = running.filter((queue) => !this.#awaits(queue));
      // Each wait begins with its first check, so none of these may be left out.
      const isWorking = [
        late.length < running.length,
        ...queues.map(({ name, isReady }) => isReady && expectsWorker(name)),
        ...agendas.flatMap(({ unrenewed }) => unrenewed.map(expectsRenewal)),
      ].includes(true);
      if (isWorking) workedAt = realNow();
      const isDue = agendas.some(({ hasDueTimer, hasDueLease }) => hasDueTimer || (isLast && hasDueLease));
      const isBusy = isDue || awakeInstances().some(hasOwnWork);
      const slots = isWorking || isBusy ? null : agendas.map(({ slot }) => slot).join();
      // The delivery to a handler that hangs never finishes, and neither does the traffic of a busy client.
      if ((slots !== null && slots === idleSlots) || realNow() - workedAt > ownWorkMs) {
        for (const { unfinished } of liveInstances()) unfinished.clear();
        if (isDue) this.#warnOnce(`Synod has not finished its due work within ${ownWorkMs / 1000} real seconds`);
        for (const { name, isReady, isRunning } of queues)
          if (isReady && !isRunning && hadWorker(name))
            this.#warnOnce(`the worker of the queue ${shortName(name)} takes no jobs, so time moves on without them`);
        if (this.#waitMs > 0) for (const { name } of late) this.#warnOnce(lateText(name, this.#waitMs / 1000));
        return agendas;
      }
      idleSlots = slots;
    }
  }

  #warnOnce(warning: string): void {
    if (!this.#warned.has(warning)) this.#warn(`advance: ${warning}`);
    this.#warned.add(warning);
  }

  #awaits({ name, claims }: Agenda["queues"][number]): boolean {
    const since = this.#runningSince.getOrInsertComputed(`${name} ${claims}`, () => realNow());
    return realNow() - since < this.#waitMs;
  }
}

const shortName = (queue: string): string => queue.replace(/^default\//, "");

const lateText = (queue: string, wait: number): string =>
  `a job of the queue ${shortName(queue)} still runs after ${wait} real seconds. Time moves on, so the ` +
  `job may run twice. To give it longer, call advance(seconds, { wait: ${Math.ceil(wait * 6)} })`;

/** Leaves out the replicas that hang or are behind. */
async function readAgendas(stoppedAt: number): Promise<readonly ReplicaAgenda[]> {
  const replicas = awakeInstances().filter(({ observed }) => observed.executor !== undefined);
  const read = await Promise.all(
    replicas.map(async (replica) => {
      const agenda = await replica.visit((current) => agendaOf(current, stoppedAt));
      return agenda && { ...agenda, replica };
    }),
  );
  const all = read.filter((one) => one !== null);
  return all.filter((one) => !all.some(({ namespace, slot }) => namespace === one.namespace && slot > one.slot));
}
