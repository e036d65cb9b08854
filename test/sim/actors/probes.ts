/** Liveness: after the recovery time, a read, a write and a watch succeed through the gateway of each region. */
import type { EventPosition } from "../../../src/store/engine/history/events.ts";
import { userKey } from "../../../src/store/shared/key-space.ts";
import { prefixRange, type KeyRange } from "../../../src/store/shared/transaction.ts";
import { utf8 } from "../../../src/support/bytes.ts";
import { limits } from "../../../src/support/limits.ts";
import type { EventPage } from "../../../workers/replica-client/watching/event-page.ts";
import { promptMs } from "../checkers/watches.ts";
import { violated } from "../violated.ts";
import type { Driver } from "./driver.ts";

const timeLimitMs = limits.watches.watchProgressMs + limits.gateway.gatewayMs;

export class Probes {
  #running = 0;

  constructor(driver: Driver) {
    for (const region of driver.regions) {
      this.#running += 1;
      driver.begin(async () => {
        while (driver.running) {
          await probe(driver, region);
          await driver.pause(1_000);
        }
        this.#running -= 1;
      });
    }
  }

  get areDone(): boolean {
    return this.#running === 0;
  }
}

async function probe(driver: Driver, region: string): Promise<void> {
  const { cluster, world } = driver;
  const key = userKey(utf8(`probe/${region}`));
  const range = prefixRange(key);
  const start = await driver.hear<EventPosition>((tell) => cluster.gateway(region).now(range, tell), timeLimitMs);
  if (start?.type !== "answer") violated("liveness", `a read in ${region} failed: ${JSON.stringify(start)}`);

  const watching = watch(driver, region, range, start.answer);
  const put = { type: "put", key, value: utf8(String(world.now)), condition: { type: "always" } } as const;
  const outcome = await driver.write(`probe-${region}`, put, { region });
  if (outcome === null) violated("liveness", `a write in ${region} failed`);
  const hasEvent = await Promise.race([watching, driver.pause(promptMs(cluster))]);
  if (hasEvent !== true) violated("liveness", `a watch in ${region} got no event within ${promptMs(cluster)} ms`);
  world.count("probe-checked", region);
}

/** @returns true at the first event, or if a compaction has overtaken the watch. False if a request fails. */
async function watch(driver: Driver, region: string, range: KeyRange, from: EventPosition): Promise<boolean> {
  const filter = { range, puts: true, deletes: true, previous: false };
  const gateway = driver.cluster.gateway(region);
  const page = await driver.hear<EventPage>(
    (tell) => gateway.readEvents(filter, from, limits.watches.watchProgressMs, null, tell),
    timeLimitMs,
  );
  if (page?.type !== "answer") return page?.code === "revision-compacted";
  return page.answer.events.length > 0 || watch(driver, region, range, page.answer.next);
}
