/** The alarm of one object: late, and given up after six retries. It is built on the runtime's own durable alarm. */
import type { Host } from "./host.ts";
import { isListed, nameOf, real, selected, state } from "./state.ts";

const retries = 6;
/** The runtime moves a time that has passed, and the alarm would then not be found in `alarms`. */
const soonestMs = 3;

interface Alarm {
  /** The time that Synod has asked for. */
  readonly scheduledTime: number;
  readonly retryCount: number;
}

/** By object and by the time of the runtime's alarm. An eviction may undo a change of that time, so all are kept. */
const alarms = new Map<string, Alarm>();

export class StrictAlarm {
  readonly #host: Host;
  readonly #id: string;
  readonly #set: (at: number) => Promise<void>;
  readonly #get: () => Promise<number | null>;

  /** Replaces the methods of `ctx.storage`. */
  constructor(host: Host, { id, storage }: DurableObjectState) {
    this.#host = host;
    this.#id = id.toString();
    this.#set = storage.setAlarm.bind(storage);
    this.#get = storage.getAlarm.bind(storage);
    storage.setAlarm = async (at) => {
      const alarm = { scheduledTime: Number(at), retryCount: 0 };
      return this.#ringAt(Math.max(Number(at) - host.clock.offsetMs, real.now()), alarm);
    };
    storage.getAlarm = async () => {
      const at = await this.#get();
      return at === null ? null : this.#alarmAt(at).scheduledTime;
    };
  }

  #alarmAt(at: number): Alarm {
    return alarms.get(`${this.#id} ${at}`) ?? { scheduledTime: at, retryCount: 0 };
  }

  async #ringAt(dueAt: number, alarm: Alarm): Promise<void> {
    const lateMs = selected(state.switches.alarmLateMs, this.#host.identity) ?? 0;
    const at = Math.ceil(Math.max(dueAt + lateMs, real.now() + soonestMs));
    alarms.set(`${this.#id} ${at}`, alarm);
    return this.#set(at);
  }

  /** Handles the runtime's alarm. */
  async ring(at: number, handler: (info: AlarmInvocationInfo) => Promise<unknown>): Promise<void> {
    const { switches, report } = state;
    const { identity } = this.#host;
    const alarm = this.#alarmAt(at);
    if (!isListed(switches.failingAlarms, identity)) {
      report.alarms += 1;
      try {
        await handler({ ...alarm, isRetry: alarm.retryCount > 0 });
        return;
      } catch (error) {
        console.error(`the alarm of ${nameOf(identity)} has failed: ${String(error)}`);
      }
    }
    // Only the newest alarm is retried.
    if ((await this.#get()) !== null) return;
    if (alarm.retryCount === retries) report.alarmsGivenUp.push(nameOf(identity));
    else {
      const retry = { ...alarm, retryCount: alarm.retryCount + 1 };
      await this.#ringAt(real.now() + switches.alarmRetryMs * 2 ** alarm.retryCount, retry);
    }
  }
}
