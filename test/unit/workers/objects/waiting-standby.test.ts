/** A standby Checker in front of one real store, while the region's own Checker is silent. */
import { expect, it } from "vitest";
import { CheckerExecutor } from "../../../../workers/objects/checker/checker-executor.ts";
import { SimSql } from "../../../sim/nodes/sim-sql.ts";
import { checks, refOf, recordOf, register } from "../../../support/store/service-examples.ts";
import { ConsulGateway } from "../../../support/gateway/consul.ts";

const address = { namespace: "n", region: "enam", standbyFor: "weur" };
/** The report of a Checker whose only check has an interval of 600 s. */
const rareReport = JSON.stringify({ waitMs: 1_200_000 });

class Standby {
  readonly gateway = new ConsulGateway();
  readonly store = this.gateway.store;
  #alarmAt: number | null = null;
  #hasRun = false;
  /** Runs once, between a request of this type and its reply. */
  #during: { readonly type: string; readonly event: () => Promise<void> } | null = null;
  readonly executor = new CheckerExecutor({
    sql: new SimSql(),
    now: () => this.store.now,
    transaction: (work) => work(),
    getAlarm: async () => this.#alarmAt,
    setAlarm: async (at) => void (this.#alarmAt = at),
    deleteAlarm: async () => void (this.#alarmAt = null),
    afterwards: (work) => this.store.context.afterwards(work),
    isHere: () => true,
    contextOf: () => ({
      ...this.gateway.context,
      // Without timers no second replica is asked in the meantime.
      after: () => () => undefined,
      transport: {
        call: async (port, to, payload, timeoutMs) => {
          const [reply, during] = [
            await this.gateway.context.transport.call(port, to, payload, timeoutMs),
            this.#during,
          ];
          if (during !== null && payload.includes(`"${during.type}"`)) {
            this.#during = null;
            await during.event();
          }
          return reply;
        },
      },
    }),
    runCheck: async ({ intervalMs }) => {
      this.#hasRun ||= intervalMs === 1_000;
      return { status: "passing", output: "fine" };
    },
    logError: (error) => expect.unreachable(String(error)),
  });

  register(id: string, intervalMs: number): void {
    const record = recordOf({ ttlMs: null, checks: [{ ...checks[1], intervalMs, timeoutMs: 1_000 }] });
    this.store.do(register({ ref: refOf("web", id), record, initial: {}, indexed: false }));
  }

  async announce(): Promise<void> {
    await this.executor.arm(address, "");
  }

  /** @param type a check is announced during the alarm's first request of this type. */
  async ring(type?: string): Promise<void> {
    const at = this.#alarmAt;
    if (at === null) throw new Error("the standby has no alarm");
    this.store.skip(Math.max(0, at - this.store.now));
    this.#alarmAt = null;
    this.#during = type === undefined ? null : { type, event: async () => this.announce() };
    await this.executor.alarm(at);
    await this.store.quiet();
    expect(this.#during).toBeNull();
  }

  /** Stores the announced check. @returns the time until its first run, in ms. */
  async takeoverMs(): Promise<number> {
    const from = this.store.now;
    this.register("new", 1_000);
    while (!this.#hasRun && this.store.now < from + 600_000) await this.ring();
    return this.store.now - from;
  }
}

it("[S9] a standby keeps an announcement that arrives while it finds no check", async () => {
  const standby = new Standby();
  await standby.executor.arm(address, rareReport);
  await standby.ring("checks");
  expect(await standby.takeoverMs()).toBeLessThanOrEqual(40_000);
});

it.each(["checks", "write"])("[S9] an announcement during a takeover shortens the wait (request: %s)", async (type) => {
  const standby = new Standby();
  standby.register("rare", 600_000);
  await standby.executor.arm(address, rareReport);
  await standby.ring(type);
  expect(await standby.takeoverMs()).toBeLessThanOrEqual(40_000);
});

it("[S10] a standby takes over in time if its alarm comes between an announcement and the check", async () => {
  const standby = new Standby();
  await standby.announce();
  await standby.ring();
  standby.store.skip(19_000);
  await standby.announce();
  await standby.ring();
  expect(await standby.takeoverMs()).toBeLessThanOrEqual(40_000);
});

it("[S9] a report that an announcement has overtaken does not lengthen the wait", async () => {
  const standby = new Standby();
  await standby.announce();
  await standby.executor.arm(address, rareReport);
  expect(await standby.takeoverMs()).toBeLessThanOrEqual(40_000);
});
