/**
 * `npm run chaos -- --mode greedy`: normal clients next to participants that take more than their share, one kind after the
 * other. Prints how long the normal clients wait with each, and what the regions' processes hold in memory. Judges only
 * whether every request is answered, because times depend on the machine.
 */
import { readFileSync } from "node:fs";
import { loadavg } from "node:os";
import { printTable } from "../../support/measuring/report.ts";
import { exchange, problemIn, type Reply } from "./clients/http.ts";
import { pause } from "./clients/pause.ts";
import { participants } from "./greedy-clients.ts";
import { LeaderWatch } from "./leader-watch.ts";
import { openSite } from "./site.ts";

const normalClients = 4;
const turnMs = 10_000;
/** Requests that begin within this time of a leader change are counted separately. */
const takeoverMs = 6_000;

interface Sample {
  readonly beside: string;
  readonly at: number;
  readonly tookMs: number;
  /** Why the request failed, or null. */
  readonly failure: string | null;
}

interface Memory {
  readonly round: number;
  readonly mib: readonly number[];
}

/** @returns true if every request of a normal client was answered, except during a takeover. */
export async function runGreedy(minutes: number, stopped: Promise<unknown>): Promise<boolean> {
  // The largest values add about 0.6 GB of history per minute.
  const site = await openSite(false);
  const regions = site.cluster.regions;
  const watch = new LeaderWatch(regions.map(({ url }) => url));
  const [samples, memory, takeovers]: [Sample[], Memory[], number[]] = [[], [], []];
  let [beside, isEnding, gateways] = ["", false, regions.map(({ url }) => url)];
  void stopped.then(() => (isEnding = true));
  const normal = Array.from({ length: normalClients }, async (_, client) => {
    for (let count = 0; !isEnding; count += 1) {
      const url = `${gateways[(client + count) % gateways.length]}/kv/normal-${client}-${count % 10}`;
      const sending = count % 2 === 0 ? { method: "PUT" as const, body: "x" } : {};
      const during = beside;
      const { reply, calledAt, returnedAt } = await exchange(url, sending);
      samples.push({ beside: during, at: calledAt, tookMs: returnedAt - calledAt, failure: failureOf(reply) });
      await pause(20);
    }
  });
  const noted = (async (): Promise<void> => {
    for (let seen = 0; !isEnding; await pause(100)) {
      if (watch.changes > seen) takeovers.push(performance.now());
      seen = watch.changes;
    }
  })();
  const end = performance.now() + minutes * 60_000;
  for (let round = 1; !isEnding && performance.now() < end; round += 1) {
    for (const [name, takePart] of participants) {
      const other = regions.findLast(({ region }) => region !== watch.leader);
      if (isEnding || other === undefined) break;
      gateways = regions.filter((one) => name !== "a region hangs" || one !== other).map(({ url }) => url);
      beside = name;
      const over = performance.now() + turnMs;
      await takePart({ gateways, hanging: other.pid }, () => isEnding || performance.now() >= over);
      // The next participant begins only after the backlog of this one is gone.
      beside = "";
      await pause(turnMs / 5);
    }
    memory.push({ round, mib: regions.map(({ pid }) => residentMiB(pid)) });
  }
  isEnding = true;
  await Promise.all([...normal, noted]);
  await watch.stop();
  const isCalm = ({ at }: Sample): boolean => takeovers.every((change) => Math.abs(at - change) > takeoverMs);
  const calm = samples.filter(isCalm);
  report(
    calm,
    samples.length - calm.length,
    memory,
    regions.map(({ region }) => region),
  );
  await site.close();
  const failed = calm.filter(({ failure }) => failure !== null);
  process.stdout.write(`${failed.length} of ${calm.length} requests failed\n`);
  if (site.received.diskFull > 0) process.stdout.write("a disk was full: the run needs 0.6 GB per minute\n");
  for (const { beside: others, failure, tookMs } of failed.slice(0, 20)) {
    process.stdout.write(`  beside "${others}": ${failure} after ${tookMs.toFixed(0)} ms\n`);
  }
  return failed.length === 0;
}

function failureOf(reply: Reply): string | null {
  if (reply.type !== "answered") return reply.type;
  return reply.answer.status < 500 ? null : problemIn(reply.answer).code;
}

const residentMiB = (pid: number): number =>
  Math.round(Number(/^VmRSS:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]) / 1024);

function report(calm: readonly Sample[], apart: number, memory: readonly Memory[], names: readonly string[]): void {
  const took = (name: string): readonly number[] =>
    calm.flatMap(({ beside, tookMs }) => (beside === name ? [tookMs] : [])).toSorted((a, b) => a - b);
  const share = (times: readonly number[], part: number): number =>
    times[Math.floor(times.length * part)] ?? Number.NaN;
  const usual = share(took("no other client"), 0.5);
  const rows = [...participants.keys()].map((name) => {
    const times = took(name);
    const [p50, p99] = [share(times, 0.5), share(times, 0.99)];
    return [name, String(times.length), p50.toFixed(0), (p50 / usual).toFixed(1), p99.toFixed(0)];
  });
  const load = loadavg().map((one) => one.toFixed(1));
  process.stdout.write(
    `\n${normalClients} normal clients; load average ${load.join(" ")}; ${apart} requests near a takeover left out\n\n`,
  );
  printTable([["beside them", "requests", "p50, ms", "times the usual", "p99, ms"], ...rows]);
  printTable([
    ["memory after round, MiB", ...names],
    ...memory.map(({ round, mib }) => [String(round), ...mib.map(String)]),
  ]);
}
