/** The parts of `npm run bench -- growth` that run in workerd. Each measures a small size and a large one. */
import { once } from "node:events";
import { Client, keysFrom } from "../../test/support/cost/client.ts";
import type { Counted } from "../../test/support/cost/counted.ts";
import { median } from "../../test/support/measuring/report.ts";
import { treesOf } from "../../test/support/measuring/usage.ts";
import { inTurns } from "../comparison.ts";
import { timed } from "../run.ts";

export interface Fixture {
  /** Starts a local Synod. A second start finds the data of the first. */
  readonly start: () => Promise<Counted>;
  readonly isQuick: boolean;
  readonly directory: string;
  /** The keys of the larger store. */
  readonly mostKeys: number;
}

export interface Growth {
  readonly what: string;
  readonly sizes: readonly number[];
  /** Each figure has a value for each size. */
  readonly figures: Readonly<Record<string, readonly number[]>>;
}

const value = "0123456789abcdef";

const residentMiB = ({ single }: Counted): number => (treesOf([single.pid])[0]?.residentKiB ?? Number.NaN) / 1024;

/** The median ms of `work` for each size. The sizes take turns, so that background work affects all alike. */
async function medians(
  rounds: number,
  sizes: readonly number[],
  work: (size: number, round: number) => Promise<unknown>,
): Promise<number[]> {
  const sides = sizes.map((size) => async (round: number) => timed(async () => work(size, round)));
  return (await inTurns(rounds, sides)).map(median);
}

export async function keys({ start, isQuick, mostKeys }: Fixture): Promise<Growth> {
  const [sizes, rounds] = isQuick ? [[1_000, mostKeys], 20] : [[10_000, mostKeys], 300];
  let synod = await start();
  const clientOf = (size: number): Client => new Client(synod.url, `keys-${size}`);
  for (const size of sizes)
    for (let at = 0; at < size; at += 1_000) await clientOf(size).batch(keysFrom(at, 1_000), value);
  // The step is prime to each size, so the calls are spread over all keys.
  const keyIn = (size: number, round: number): string => `key-${(round * 7_919) % size}`;
  const weighed = await Promise.all(sizes.map(async (size) => synod.weigh(`keys-${size}`)));
  const largestMiB = (kind: string): readonly number[] =>
    weighed.map((all) => Math.max(...all.map((one) => (one.kind === kind ? one.bytes : 0))) / 2 ** 20);
  const figures = {
    "a put, ms": await medians(rounds, sizes, async (size, at) => clientOf(size).put(keyIn(size, at), value)),
    "a linearizable get, ms": await medians(rounds, sizes, async (size, at) => clientOf(size).get(keyIn(size, at))),
    "a replica's database, MiB": largestMiB("replica"),
    "an acceptor's database, MiB": largestMiB("acceptor"),
  };
  const restarted = (size: number) => async (): Promise<number> => {
    await synod.single.stop();
    synod = await start();
    await new Client(synod.url, "other").put("warm");
    return timed(async () => clientOf(size).get("key-1", "?consistency=local"));
  };
  const cold = (await inTurns(isQuick ? 1 : 5, sizes.map(restarted))).map(median);
  return { what: "keys", sizes, figures: { ...figures, "the first read after a restart, ms": cold } };
}

export async function values({ start, isQuick }: Fixture): Promise<Growth> {
  const [sizes, rounds] = [[16, 262_144], isQuick ? 10 : 100];
  const client = new Client((await start()).url, "values");
  const figures = {
    "a put, ms": await medians(rounds, sizes, async (size) => client.put(`v-${size}`, "v".repeat(size))),
    "a linearizable get, ms": await medians(rounds, sizes, async (size) => client.get(`v-${size}`)),
  };
  return { what: "the bytes of a value", sizes, figures };
}

/** @returns an emitter of one `events` event for each message with events. */
async function watch(url: string): Promise<EventTarget> {
  const socket = new WebSocket(`${url.replace("http", "ws")}/ns/watchers/watch?key=watched`);
  const messages = new EventTarget();
  socket.onmessage = ({ data }) => {
    const { type, next } = JSON.parse(String(data)) as { readonly type: string; readonly next?: string };
    if (type === "events") socket.send(JSON.stringify({ type: "ack", next }));
    messages.dispatchEvent(new Event(type));
  };
  await once(messages, "ready", { signal: AbortSignal.timeout(30_000) });
  return messages;
}

export async function watchers({ start, isQuick }: Fixture): Promise<Growth> {
  const [sizes, synod] = [[1, isQuick ? 20 : 1_000], await start()];
  const client = new Client(synod.url, "watchers");
  await client.put("watched");
  const [sockets, told, resident] = [[] as EventTarget[], [] as number[], [] as number[]];
  for (const size of sizes) {
    while (sockets.length < size) sockets.push(await watch(synod.url));
    const tellAll = async (): Promise<unknown> =>
      Promise.all([...sockets.map(async (one) => once(one, "events")), client.put("watched")]);
    told.push(...(await medians(isQuick ? 5 : 20, [size], tellAll)));
    resident.push(residentMiB(synod));
  }
  const figures = { "until the last one has an event, ms": told, "the process's memory, MiB": resident };
  return { what: "WebSockets that watch one key", sizes, figures };
}
