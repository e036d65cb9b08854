/** Counts what it costs to end many keys, leases, locks or service instances that have all fallen due during an outage. */
import { Synod } from "../../src/client/index.ts";
import { startCounted } from "../../test/support/cost/counted.ts";
import { difference, rowsReadIn, rowsWrittenIn } from "../../test/support/cost/counts.ts";
import type { Resources } from "../../test/support/measuring/resources.ts";
import { used } from "../../test/support/measuring/system.ts";
import { times } from "../run.ts";
import { endingCommandsIn } from "./commands.ts";
import { fill } from "./midnight.ts";

export interface Cost {
  readonly commands: number;
  readonly rowsRead: number;
  readonly rowsWritten: number;
  readonly cpuMs: number;
}

interface Load {
  readonly count: number;
  /** The jumps of the clock until all have ended. */
  readonly jumps: number;
  readonly create: (url: string, count: number) => Promise<void>;
  /** A path whose response names one of them while any is left. */
  readonly list: string;
  readonly left: RegExp;
}

const ttl = 1_000;

async function post(url: string, body: object): Promise<void> {
  const headers = { "content-type": "application/json" };
  const response = await fetch(url, { method: "POST", headers, body: JSON.stringify(body) });
  const text = await response.text();
  if (!response.ok) throw new Error(`${url}: ${text}`);
}

async function inTurns(count: number, atOnce: number, one: (at: number) => Promise<void>): Promise<void> {
  for (let first = 0; first < count; first += atOnce)
    await Promise.all(times(Math.min(atOnce, count - first), async (at) => one(first + at)));
}

export const kinds = {
  keys: {
    count: 10_000,
    jumps: 1,
    async create(url, count) {
      await using synod = new Synod(url);
      const expires = Date.now() + 1_000 * ttl;
      await fill(count, async (key) => synod.put(key, "value", { expires }));
    },
    list: "/leases?limit=1",
    left: /"id"/,
  },
  leases: {
    count: 2_000,
    jumps: 2,
    create: async (url, count) => inTurns(count, 100, async () => post(`${url}/leases`, { ttl })),
    list: "/leases?limit=1",
    left: /"id"/,
  },
  locks: {
    count: 2_000,
    jumps: 2,
    create: async (url, count) => inTurns(count, 100, async (at) => post(`${url}/locks/lock-${at}`, { ttl })),
    list: "/locks?limit=1",
    left: /"lock-/,
  },
  instances: {
    count: 5_000,
    jumps: 3,
    async create(url, count) {
      const instanceOf = (service: number, at: number): object => {
        return { service: `web-${service}`, instance: `i-${service}-${at}`, address: "127.0.0.1", port: 1 + at, ttl };
      };
      await inTurns(count / 100, 2, async (service) =>
        post(`${url}/services`, { register: times(100, (at) => instanceOf(service, at)) }),
      );
    },
    list: "/services?limit=1",
    left: /"web-/,
  },
} as const satisfies Record<string, Load>;
export type Kind = keyof typeof kinds;

export async function costOfEnds(resources: Resources, kind: Kind, count: number): Promise<Cost> {
  const load: Load = kinds[kind];
  const counted = await startCounted(resources.subdirectory("data"), 2_500);
  resources.add(counted.single.stop);
  const isAnyLeft = async (): Promise<boolean> => load.left.test(await (await fetch(counted.url + load.list)).text());
  const cpuMs = (): number => used({ roots: [{ role: "all", pid: counted.single.pid }] }).cpuMs;
  await load.create(counted.url, count);
  if (!(await isAnyLeft())) throw new Error(`no ${kind} were created`);

  const before = await counted.quiet();
  let [commands, cpu] = [0, 0];
  for (let jump = 0; jump < load.jumps; jump += 1) {
    const cpuBefore = cpuMs();
    // A hold lasts three ttls.
    await counted.forward(3_100 * ttl);
    await fetch(`${counted.url}/kv/wake`, { method: "PUT", body: "up" });
    await counted.quiet();
    cpu += cpuMs() - cpuBefore;
    commands += endingCommandsIn(resources);
  }
  const counts = difference(await counted.quiet(), before);
  if (await isAnyLeft()) throw new Error(`some ${kind} have not ended`);
  return { commands, rowsRead: rowsReadIn(counts), rowsWritten: rowsWrittenIn(counts), cpuMs: cpu };
}
