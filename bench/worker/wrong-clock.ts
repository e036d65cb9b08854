/** The production Worker with two known faults, for `bench/doctor.ts`: one region's clock is ahead, and clocks start slowly. */
import type { ObjectAddress } from "../../workers/adapters/port.ts";
import type { Bindings } from "../../workers/bindings.ts";
import { Clock as PlainClock } from "../../workers/gateway.ts";
import { faults } from "./known-faults.ts";

export { Acceptor, Checker, default, Door, Replica } from "../../workers/gateway.ts";

export class Clock extends PlainClock {
  constructor(ctx: DurableObjectState, env: Bindings) {
    super(ctx, env);
    void ctx.blockConcurrencyWhile(async () => scheduler.wait(faults.startMs));
  }

  override read(address: ObjectAddress): string {
    const reading = JSON.parse(super.read(address)) as { readonly t2: number; readonly t3: number };
    const offsetMs = address.region === faults.region ? faults.offsetMs : 0;
    return JSON.stringify({ ...reading, t2: reading.t2 + offsetMs, t3: reading.t3 + offsetMs });
  }
}
