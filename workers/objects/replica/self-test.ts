/**
 * A replica's test of itself for `/status` and `/metrics` (SPEC G65): do its timers run, and do its calls reach a majority of the
 * acceptors? It writes no row, so an idle namespace stays idle. A failure is only a suspicion, which the gateway confirms
 * with a read.
 */
import { majorityOf } from "../../../src/paxos/membership.ts";
import { limits } from "../../../src/support/limits.ts";
import { encodeAcceptorRequest } from "../../../src/wire/acceptor-codec.ts";
import type { ObjectAddress } from "../../adapters/port.ts";
import type { ReplicaPlatform } from "./replica-executor.ts";

type Platform = Pick<ReplicaPlatform, "after" | "call" | "now">;

export class SelfTest {
  readonly #platform: Platform;
  #passedAt = -Infinity;

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  /** Never resolves if the timers have stopped. @param isCutOff whether other calls of the acceptors have failed. */
  async passes(acceptors: readonly ObjectAddress[], isCutOff: boolean): Promise<boolean> {
    const platform = this.#platform;
    await new Promise<void>((resolve) => platform.after(0, resolve));
    if (!isCutOff && Math.abs(platform.now() - this.#passedAt) < limits.log.selfTestReusedMs) return true;

    const hasPassed = await this.#reachesMajority(acceptors);
    this.#passedAt = hasPassed ? platform.now() : -Infinity;
    return hasPassed;
  }

  async #reachesMajority(acceptors: readonly ObjectAddress[]): Promise<boolean> {
    const { promise, resolve } = Promise.withResolvers<boolean>();
    let open = acceptors.length;
    let answered = 0;
    for (const address of acceptors) {
      const { namespace, region } = address;
      // An acceptor answers this message without writing anything.
      const message = encodeAcceptorRequest({ type: "founding", namespace, region, body: { type: "identify" } });
      this.#platform.call("acceptor", address, message, limits.log.selfTestMs, (reply) => {
        open -= 1;
        if (reply !== null) answered += 1;
        if (answered >= majorityOf(acceptors.length)) resolve(true);
        else if (open === 0) resolve(false);
      });
    }
    return promise;
  }
}
