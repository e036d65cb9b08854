/**
 * Recognises a flood by the client's own calls (SPEC K16). A flood can keep a client so busy that it reads no response
 * before its timeouts, and so knows no refusal.
 */
import { rateLimitLimits } from "../../support/limits/rate-limits.ts";
import { Lru } from "../../support/memory/lru.ts";
import type { Demand } from "../../support/memory/refusal-memory.ts";

/** The calls of one limit that overlap without a gap, and that begin within one period. */
interface Burst {
  readonly began: number;
  open: number;
  permits: number;
  /** The calls for which the earlier ones leave no permits. */
  excess: number;
}

export interface CountedCall {
  /** True if the call exceeds the limit, and its burst is a flood. */
  readonly isFlooding: () => boolean;
  readonly end: () => void;
}

export class Floods {
  readonly #bursts = new Lru<Burst>(rateLimitLimits.rememberedNames);

  begin(name: string, { limit, perMs, cost }: Demand, now: number): CountedCall {
    const key = `${limit}/${perMs}/${name}`;
    const last = this.#bursts.get(key);
    const continues = last !== null && last.open > 0 && now - last.began < perMs;
    const burst = continues ? last : { began: now, open: 0, permits: 0, excess: 0 };
    this.#bursts.set(key, burst);
    const exceeds = burst.permits + cost > limit;
    if (exceeds) burst.excess += 1;
    else burst.permits += cost;
    burst.open += 1;
    return {
      isFlooding: () => exceeds && burst.excess >= rateLimitLimits.floodCalls,
      end: () => void (burst.open -= 1),
    };
  }
}
