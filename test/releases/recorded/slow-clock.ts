/**
 * The clock under which stored data is opened. It begins at the moment when the released version stopped, and runs slowly:
 * leases, sessions and remembered results that were alive then are alive now, however late the test runs and however busy
 * the machine is. Becomes part of the Worker that the test runs (`opened.ts`).
 */

/** The factor by which the Worker's clock is slower than the machine's. */
const slowness = 5;

interface State {
  readonly storage: { setAlarm(at: number): Promise<void> };
}
type ObjectClass<Environment> = new (state: State, environment: Environment) => object;

const now = Date.now.bind(Date);
let from: number | null = null;

/** @param stoppedAt the time that the Worker sees when it first asks. */
export function setClock(stoppedAt: number): void {
  // At a Worker's start the platform has no time yet, so the first request is the beginning.
  Date.now = () => {
    const real = now();
    if (real === 0) return 0;
    from ??= real;
    return Math.floor(stoppedAt + (real - from) / slowness);
  };
  // The stored health check has a timeout of one second.
  const timeout = AbortSignal.timeout.bind(AbortSignal);
  AbortSignal.timeout = (ms) => timeout(ms * slowness);
}

/** Wraps an object class so that its alarms follow the slow clock. The platform schedules them by the machine's. */
export function bySlowClock<Environment>(Original: ObjectClass<Environment>): ObjectClass<Environment> {
  return class extends Original {
    /** Keeps a reference, because the patches below would be lost with the object. */
    readonly slowStorage: State["storage"];

    constructor(state: State, environment: Environment) {
      const { storage } = state;
      const setAlarm = storage.setAlarm.bind(storage);
      Object.defineProperty(storage, "setAlarm", {
        value: async (at: number) => setAlarm(now() + Math.max(0, at - Date.now()) * slowness),
      });
      super(state, environment);
      this.slowStorage = storage;
    }
  };
}

interface Alarm {
  readonly scheduledTime: number;
}
type CheckerClass = new () => { readonly slowStorage: State["storage"]; alarm(alarm: Alarm): Promise<void> };

/** The Checker in charge has an alarm every second. A later stored alarm is a standby's. */
const checkIntervalMs = 1_000;

/**
 * By the machine's clock, every stored alarm is overdue. A standby would then race with the first report of its Checker, and
 * sometimes write a takeover record, which adds a revision. So its stored alarm waits for the slow clock.
 */
export function withPatientStandbys(Checker: CheckerClass): CheckerClass {
  return class extends Checker {
    override async alarm(alarm: Alarm): Promise<void> {
      const isEarly = alarm.scheduledTime > Date.now() + checkIntervalMs;
      const isStored = alarm.scheduledTime < (from ?? 0);
      return isStored && isEarly ? this.slowStorage.setAlarm(alarm.scheduledTime) : super.alarm(alarm);
    }
  };
}
