/**
 * Clients that wait for changes of a service by long polls through the real gateway code, and count their wake-ups.
 * Used by `npm run bench -- fleet` and `test/sim/bench/fleet.slow.test.ts`.
 */
import type { ServiceName } from "../../src/services/model.ts";
import { lookUp } from "../../workers/features/services/services.ts";
import { wholeService } from "../../src/services/lookup.ts";
import type { Revision } from "../../src/support/brand.ts";
import type { KeyRange } from "../../src/store/shared/transaction.ts";
import { changesIn, readUntil } from "../../workers/replica-client/watching/read-until.ts";
import type { Fleet } from "./fleet.ts";

interface Waiter {
  readonly service: ServiceName;
  woken: number;
  wokenAt: number;
}

export class Waiters {
  readonly #fleet: Fleet;
  readonly #waiters: Waiter[];
  readonly #region: string;
  #stopped = false;

  /** Spreads the clients evenly over the services. All use the first region's gateway and replica. */
  constructor(fleet: Fleet, count: number) {
    this.#fleet = fleet;
    this.#region = fleet.cluster.regions[0] ?? "";
    this.#waiters = Array.from({ length: count }, (_, n) => {
      const service = fleet.services[n % fleet.services.length];
      if (service === undefined) throw new Error("a fleet without services");
      return { service, woken: 0, wokenAt: 0 };
    });
    for (const service of fleet.services) this.#block(service);
  }

  #block(service: ServiceName): void {
    this.#fleet.cluster.gateway(this.#region).serve(
      async (context) => lookUp(context, { type: "linearizable" }, wholeService(service)),
      (received) => {
        if (received?.type !== "answer") throw new Error("a look was not answered");
        const { ranges, index } = received.answer.result;
        for (const waiter of this.#waiters) if (waiter.service === service) this.#wait(waiter, ranges, index);
      },
    );
  }

  #wait(waiter: Waiter, ranges: readonly KeyRange[], since: Revision): void {
    this.#fleet.cluster.gateway(this.#region).serve(
      async (context) => {
        const { isChanged, revision } = await readUntil(context, changesIn(ranges), since, {
          until: context.now() + 3_600_000,
        });
        return isChanged ? revision : null;
      },
      (received) => {
        if (received?.type !== "answer" || received.answer === null) throw new Error("a wait ended without a change");
        waiter.woken += 1;
        waiter.wokenAt = this.#fleet.at;
        if (!this.#stopped) this.#wait(waiter, ranges, received.answer);
      },
    );
  }

  /** The woken clients and their total wake-ups, for one service or for all. */
  woken(service: ServiceName | null = null): {
    readonly waiters: number;
    readonly times: number;
    readonly last: number;
  } {
    const own = this.#waiters.filter((one) => one.woken > 0 && (service === null || one.service === service));
    return {
      waiters: own.length,
      times: own.reduce((sum, one) => sum + one.woken, 0),
      last: Math.max(0, ...own.map(({ wokenAt }) => wokenAt)),
    };
  }

  /** Clients stop after their next wake-up. */
  stop(): void {
    this.#stopped = true;
  }
}
