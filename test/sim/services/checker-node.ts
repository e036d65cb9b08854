/**
 * A simulated Checker or standby: the executor that the Durable Object runs, with real SQLite and a durable alarm. It has the
 * platform's limits of connections and subrequests, and its alarms can be late or fail.
 */
import { httpResult, tcpResult, thrownResult, timeoutResult } from "../../../src/services/checks/check-results.ts";
import type { ActiveCheck } from "../../../src/services/checks/check-results.ts";
import type { CheckState } from "../../../src/services/model.ts";
import type { Timers } from "../../../src/support/checks/stalls.ts";
import { objectName, type ObjectAddress } from "../../../workers/adapters/port.ts";
import type { RequestContext } from "../../../workers/context.ts";
import { CheckerExecutor } from "../../../workers/objects/checker/checker-executor.ts";
import type { GatewayNode } from "../nodes/gateway-node.ts";
import { SimSql } from "../nodes/sim-sql.ts";
import type { World } from "../world.ts";
import { violated } from "../violated.ts";
import { clamped } from "./clamped-timers.ts";

/** How the process at a host currently responds to a connection. */
export type Targets = (host: string) => "answers" | "hangs" | "refuses";

export interface CheckerEnvironment {
  readonly world: World;
  /** The object's isolate. Its restart ends all calls and timers of the object. */
  readonly isolate: GatewayNode;
  readonly targets: Targets;
  contextOf(isolate: GatewayNode): RequestContext;
  /** For the bill: the Checker has set or deleted its alarm, or the alarm rings. */
  onAlarm?(event: "changed" | "rings"): void;
}

/** The platform's limits on the free plan. */
const connections = 6;
const subrequests = 50;
const alarmRetries = 6;

interface Alarm {
  readonly at: number;
  readonly retries: number;
  isRunning: boolean;
}

/** Alarms are late by `leastMs` to `lateMs`, or their handler throws. */
interface AlarmFaults {
  readonly leastMs?: number;
  readonly lateMs?: number;
  readonly fail?: boolean;
}

export class CheckerNode {
  readonly address: ObjectAddress;
  readonly around: CheckerEnvironment;
  /** The error that each transaction throws. */
  failingRows: Error | null = null;
  /** Whether the clock is that of Cloudflare, from the next start on. One region has that of the local runtime. */
  isClamped: boolean;
  readonly sql = new SimSql();
  #executor: CheckerExecutor | null = null;
  /** An alarm stays stored until its handler has ended, so it fires again after a crash. */
  #alarm: Alarm | null = null;
  #up = true;
  #alarms: AlarmFaults = {};
  #open = 0;
  #requests = 0;

  constructor(address: ObjectAddress, around: CheckerEnvironment) {
    this.address = address;
    this.around = around;
    this.isClamped = address.region !== "enam";
  }

  arm(payload: string, answer: () => void): void {
    if (this.#up) this.#handle(async (executor) => executor.arm(this.address, payload).then(answer));
  }

  status(answer: (reply: string) => void): void {
    if (this.#up) this.#handle(async (executor) => answer(JSON.stringify(await executor.status())));
  }

  /** Also applies to an alarm that is overdue. */
  setAlarms(faults: AlarmFaults): void {
    this.#alarms = faults;
    if (this.#alarm?.isRunning === false) this.#setAlarm(this.#alarm.at);
  }

  /** Clears the object's memory. @param up false leaves the object down. */
  restart(up = true): void {
    this.#up = up;
    this.#executor = null;
    this.#open = 0;
    this.around.isolate.restart();
    if (this.#alarm !== null) this.#setAlarm(this.#alarm.at);
  }

  #handle(event: (executor: CheckerExecutor) => Promise<void>): void {
    const { world } = this.around;
    this.#executor ??= this.#start();
    world.stir();
    event(this.#executor).catch((error: unknown) => world.fail(error));
  }

  #start(): CheckerExecutor {
    const context = this.around.contextOf(this.around.isolate);
    const timers = this.isClamped ? clamped(context) : context;
    return new CheckerExecutor({
      sql: this.sql,
      now: () => timers.clock(),
      transaction: (work) => {
        if (this.failingRows !== null) throw this.failingRows;
        return work();
      },
      getAlarm: async () => (this.#alarm?.isRunning === false ? this.#alarm.at : null),
      setAlarm: async (at) => {
        this.around.onAlarm?.("changed");
        this.#setAlarm(at);
      },
      deleteAlarm: async () => {
        this.around.onAlarm?.("changed");
        this.#alarm = null;
      },
      afterwards: (work) => context.afterwards(work),
      isHere: (address) => objectName(address) === objectName(this.address),
      contextOf: () => ({ ...context, clock: () => timers.clock(), after: (ms, then) => timers.after(ms, then) }),
      runCheck: async (check, { signal }) => this.#call(context, timers, check, signal),
      logError: (error) => (error === this.failingRows ? undefined : this.around.world.fail(error)),
    });
  }

  #setAlarm(at: number, retries = 0): void {
    const { world, isolate } = this.around;
    const alarm = { at, retries, isRunning: false };
    this.#alarm = alarm;
    const ms = retries === 0 ? Math.max(1, at - isolate.clock.now()) : 1000 * 2 ** retries;
    const { leastMs = 0, lateMs = 0 } = this.#alarms;
    world.after(ms + (lateMs === 0 ? 0 : world.between(leastMs, lateMs)), () => {
      if (this.#alarm === alarm && this.#up) this.#ring(alarm);
    });
  }

  #ring(alarm: Alarm): void {
    if (this.#alarms.fail === true) {
      const isGivenUp = alarm.retries === alarmRetries;
      this.around.world.count(isGivenUp ? "checker-alarm-given-up" : "checker-alarm-failed");
      if (isGivenUp) this.#alarm = null;
      else this.#setAlarm(alarm.at, alarm.retries + 1);
      return;
    }
    alarm.isRunning = true;
    this.around.onAlarm?.("rings");
    this.#requests = 0;
    this.#handle(async (executor) => {
      await executor.alarm(alarm.at);
      if (this.#alarm === alarm) this.#alarm = null;
    });
  }

  async #call(
    context: RequestContext,
    timers: Timers,
    check: ActiveCheck,
    signal: AbortSignal,
  ): Promise<CheckState | null> {
    const { world, targets } = this.around;
    const host = check.kind === "tcp" ? check.host : new URL(check.url).hostname;
    const kind = this.address.standbyFor === undefined ? "check-run" : "check-run-by-standby";
    world.count(kind, `${this.address.region}: ${host} ${targets(host)}`);
    this.#requests += 1;
    if (this.#requests > subrequests) violated("S11", "an alarm makes more requests than the platform allows");
    this.#open += 1;
    if (this.#open > connections) violated("S11", "a Checker opens more connections than the platform allows");
    const passing = check.kind === "tcp" ? tcpResult(check) : httpResult(check, 200, "OK", "");
    const answerMs = world.between(5, host.startsWith("11.") ? 800 : 40);
    let cancelTimeout = (): void => undefined;
    const state = await new Promise<CheckState | null>((resolve) => {
      signal.addEventListener("abort", () => resolve(null));
      cancelTimeout = timers.after(check.timeoutMs, () => resolve(timeoutResult(check)));
      context.after(answerMs, () => {
        const target = targets(host);
        if (target !== "hangs") resolve(target === "answers" ? passing : thrownResult(check, "connection refused"));
      });
    });
    cancelTimeout();
    this.#open -= 1;
    return state;
  }
}
