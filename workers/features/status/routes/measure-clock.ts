/** Measures a region's clock against that of this gateway, with one exchange of NTP's four timestamps. */
import { exchange } from "../../../../src/time/exchange.ts";
import type { RequestContext } from "../../../context.ts";
import { readClock } from "../../../replica-client/read-clock.ts";

export async function measureClock(context: RequestContext, region: string) {
  const reading = await readClock(context, region);
  if (reading === null) return { region, reachable: false } as const;
  const { offset, delay } = exchange(reading);
  return { region, reachable: true, dataCentre: reading.dataCentre, offsetMs: offset, delayMs: delay } as const;
}
