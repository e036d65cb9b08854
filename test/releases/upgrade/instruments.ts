/**
 * Wraps the unchanged Worker of any version for the scenarios that need more than a restart: it moves the clock ahead,
 * reports the loading of a snapshot, and stops in the middle of a migration. Runs inside the runtime.
 */

export interface Settings {
  readonly aheadMs: number;
  /** A regular expression. The process stops for good after the first SQL statement that matches. */
  readonly stopAfter: string | null;
}

/** What the process prints. */
export const reports = { snapshot: "a snapshot is being loaded", stopped: "stopped after a statement" } as const;

interface State {
  readonly storage: {
    readonly sql: { exec(statement: string, ...values: readonly unknown[]): unknown };
    setAlarm(at: number): Promise<void>;
    getAlarm(): Promise<number | null>;
  };
}
type ObjectClass<Environment> = new (state: State, environment: Environment) => object;

export function moveClock({ aheadMs }: Settings): void {
  const now = Date.now.bind(Date);
  // At a Worker's start the platform has no time yet.
  Date.now = () => (now() === 0 ? 0 : now() + aheadMs);
}

export function instrumented<Environment>(
  Original: ObjectClass<Environment>,
  settings: Settings,
): ObjectClass<Environment> {
  return class extends Original {
    /** Keeps references, because the patches would be lost with the objects. */
    readonly patched: readonly object[];

    constructor(state: State, environment: Environment) {
      const { storage } = state;
      const { sql } = storage;
      moveAlarms(storage, settings);
      observe(sql, settings);
      super(state, environment);
      this.patched = [storage, sql];
    }
  };
}

/** The platform schedules alarms by the machine's clock. */
function moveAlarms(storage: State["storage"], { aheadMs }: Settings): void {
  const [setAlarm, getAlarm] = [storage.setAlarm.bind(storage), storage.getAlarm.bind(storage)];
  Object.defineProperties(storage, {
    setAlarm: { value: async (at: number) => setAlarm(at - aheadMs) },
    getAlarm: { value: async () => getAlarm().then((at) => (at === null ? null : at + aheadMs)) },
  });
}

function observe(sql: State["storage"]["sql"], { stopAfter }: Settings): void {
  const exec = sql.exec.bind(sql);
  const value = (statement: string, ...values: readonly unknown[]): unknown => {
    const result = exec(statement, ...values);
    // Every version sets its tables aside before it loads a snapshot.
    if (statement.includes("RENAME TO before_")) console.log(reports.snapshot);
    if (stopAfter === null || !new RegExp(stopAfter).test(statement)) return result;
    console.log(reports.stopped);
    for (;;);
  };
  Object.defineProperty(sql, "exec", { value });
}
