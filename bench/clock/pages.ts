/** Opens pages with one kind of clock on one network, and compares their readings with the true time. */
import { seededRandom } from "../../src/support/random.ts";
import { monthlyBill } from "../../test/support/cost/prices.ts";
import { Device } from "../../test/support/time/device.ts";
import { Network } from "../../test/support/time/network.ts";
import { clients, type ClientName } from "./clients.ts";
import { networks, type NetworkName, type PageConditions } from "./networks.ts";

export interface Load {
  readonly network: NetworkName;
  readonly pages: number;
  /** How long each page stays open. */
  readonly minutes: number;
}

/** Errors are those of the estimate, at the 99th percentile. The other times are medians. */
export interface Figures {
  readonly firstAnswerMs: number;
  readonly errorInMinute1Ms: number;
  readonly errorInMinutes3To5Ms: number;
  readonly laterErrorMs: number;
  readonly widthMs: number;
  /** The readings whose interval lacks the true time. */
  readonly misses: number;
  /** The bill for a month in which 10,000 such pages are open, without awake time and processor time. */
  readonly dollars: number;
}

interface Sample {
  readonly elapsedMs: number;
  readonly errorMs: number;
  readonly widthMs: number;
  readonly isMiss: boolean;
}

interface Visit {
  readonly firstAnswerMs: number;
  readonly samples: readonly Sample[];
  readonly requests: number;
  readonly calls: number;
}

const minuteMs = 60_000;
const readEveryMs = 3000;
/** The time for which 10,000 pages are open in a month. */
const crowdMonthMs = 10_000 * 30 * 24 * 60 * minuteMs;

async function visit(client: ClientName, { network: networkName, minutes }: Load, seed: number): Promise<Visit> {
  const random = seededRandom(seed);
  const conditions: PageConditions = networks[networkName](random);
  const device = new Device({ seed: seed + 2 ** 31, isBrowser: true, ppm: conditions.ppm ?? 0 });
  const network = new Network(device, conditions, random);

  return device.run(async () => {
    const clock = await clients[client](network.fetch);
    const firstAnswerMs = device.elapsedMs;

    const samples: Sample[] = [];
    for (; device.elapsedMs < minutes * minuteMs; await device.pause(readEveryMs)) {
      const { estimate, earliest, latest } = clock.now();
      const { elapsedMs, trueMs } = device;
      const errorMs = Math.abs((estimate ?? Infinity) - trueMs);
      samples.push({ elapsedMs, errorMs, widthMs: latest - earliest, isMiss: trueMs < earliest || trueMs > latest });
    }
    return { firstAnswerMs, samples, requests: network.requests, calls: network.calls };
  });
}

const quantile = (values: readonly number[], share: number): number =>
  Float64Array.from(values).sort()[Math.floor(share * values.length)] ?? NaN;

export async function measurePages(client: ClientName, load: Load): Promise<Figures> {
  const { pages, minutes } = load;
  const visits: Visit[] = [];
  for (let seed = 1; seed <= pages; seed += 1) visits.push(await visit(client, load, seed));

  const samples = visits.flatMap((one) => one.samples);
  const errorBetween = (fromMs: number, toMs: number): number => {
    const inPeriod = samples.filter(({ elapsedMs }) => elapsedMs >= fromMs && elapsedMs < toMs);
    const errors = inPeriod.map(({ errorMs }) => errorMs);
    return quantile(errors, 0.99);
  };
  const median = <Item>(items: readonly Item[], valueOf: (item: Item) => number): number =>
    quantile(items.map(valueOf), 0.5);
  const monthly = (count: "requests" | "calls"): number =>
    (visits.reduce((sum, one) => sum + one[count], 0) * crowdMonthMs) / (pages * minutes * minuteMs);
  const use = {
    workerRequests: monthly("requests"),
    objectRequests: monthly("calls"),
    rowsWritten: 0,
    awakeObjects: 0,
  };

  return {
    firstAnswerMs: median(visits, ({ firstAnswerMs }) => firstAnswerMs),
    errorInMinute1Ms: errorBetween(0, minuteMs),
    errorInMinutes3To5Ms: errorBetween(2 * minuteMs, 5 * minuteMs),
    laterErrorMs: errorBetween(5 * minuteMs, Infinity),
    widthMs: median(samples, ({ widthMs }) => widthMs),
    misses: samples.filter(({ isMiss }) => isMiss).length,
    dollars: monthlyBill(use),
  };
}
