/** Shared by the parts of `npm run bench -- growth`: a local Synod, interleaved timing, and resource usage. */
import { readFileSync } from "node:fs";
import { inTurn, keysFrom, type Client } from "../../test/support/cost/client.ts";
import type { Counted } from "../../test/support/cost/counted.ts";
import { median } from "../../test/support/measuring/report.ts";

export interface Fixture {
  /** Starts a counted Synod on a directory of that name; the same name finds the same data again. */
  readonly start: (name: string) => Promise<Counted>;
  /** Uses small sizes, so that the run takes seconds. */
  readonly quick: boolean;
  readonly directory: string;
}

export async function timed(work: () => Promise<unknown>): Promise<number> {
  const began = performance.now();
  await work();
  return performance.now() - began;
}

/** The median ms of each kind of work. Every round runs each kind once, so background work affects all alike. */
export async function interleaved(
  rounds: number,
  kinds: readonly ((round: number) => Promise<unknown>)[],
): Promise<readonly number[]> {
  const times = kinds.map((): number[] => []);
  for (const [at, kind] of kinds.entries()) await timed(async () => kind(at));
  await inTurn(rounds, async (round) => {
    for (const [at, kind] of kinds.entries()) times[at]?.push(await timed(async () => kind(round)));
  });
  return times.map(median);
}

/** Fills a namespace with `keys` keys, 1,000 in each slot. */
export async function fill(client: Client, keys: number, value = "0123456789abcdef"): Promise<void> {
  for (let at = 0; at < keys; at += 1_000) await client.batch(keysFrom(at, Math.min(1_000, keys - at)), value);
}

export function residentMiB({ single: { pid } }: Counted): number {
  const [, kib = "0"] = /VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8")) ?? [];
  return Number(kib) / 1024;
}

/** Bytes of one replica's and of one acceptor's database, the largest of each. */
export async function sizesOf(synod: Counted, namespace: string): Promise<{ replica: number; acceptor: number }> {
  const weighed = await synod.weigh(namespace);
  const largest = (kind: string): number =>
    Math.max(...weighed.filter((one) => one.kind === kind).map(({ bytes }) => bytes));
  return { replica: largest("replica"), acceptor: largest("acceptor") };
}

export const ms = (n: number): string => n.toFixed(2);
export const mib = (bytes: number): string => (bytes / 1024 / 1024).toFixed(1);
/** The value beside its ratio to the first. */
export const ratios = (values: readonly number[]): readonly string[] =>
  values.map((value) => `${ms(value)} (${(value / (values[0] ?? value)).toFixed(2)})`);
