/** Sends one burst from a process of its own, so that its work does not delay the other client. */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { Etcd3 } from "etcd3";
import { Synod, SynodError } from "../../src/client/index.ts";
import { timed, times } from "../run.ts";

export interface Burst {
  readonly call: "put" | "enqueue" | "decide" | "transact";
  readonly count: number;
  /** Ignored for transactions, each of which reads a key and writes one byte. */
  readonly kib: number;
  /** In seconds. Absent: the library's default. */
  readonly timeout?: number;
}

export interface Sent {
  readonly ms: number;
  /** The outcome of each failed call. */
  readonly failures: readonly string[];
  /** One message for each code of an error. */
  readonly messages: readonly string[];
  /** Whether the sender has lost a lock that it took before the burst. */
  readonly isOwnLockLost: boolean;
}

const [system, url, { call, count, kib, timeout }] = JSON.parse(process.argv[2] ?? "") as [string, string, Burst];

const synod = system === "etcd" ? null : new Synod(url, { timeout });

function open(): (key: string, value: string) => Promise<unknown> {
  if (synod === null) {
    const etcd = new Etcd3({ hosts: url });
    return async (key, value) => etcd.put(key).value(value).exec();
  }
  if (call === "decide") return async (key, value) => synod.decide(key, value);
  if (call === "transact") {
    return async (key) =>
      synod.transact(async (transaction) => {
        await transaction.get(key);
        transaction.put(key, "1");
      });
  }
  return async (key, value) => (call === "put" ? synod.put(key, value) : synod.enqueue("burst", value));
}

const send = open();
// The library connects, and both sides compile their code.
for (let round = 0; round < 20; round += 1)
  await Promise.all(times(25, async (at) => send(`warm/${call === "decide" ? round : ""}/${at}`, "value")));
// Random text cannot be compressed. The quotes of JSON count towards the size of a job.
const values = times(count, () =>
  randomBytes(kib * 768)
    .toString("base64url")
    .slice(2),
);
const lock = await synod?.lock("sender");
process.send?.("ready");
await once(process, "message");

const [failures, messages] = [[] as string[], new Map<string, string>()];
function note(error: unknown): void {
  const { outcome = "unknown", code = "other" } = SynodError.is(error) ? error : {};
  failures.push(outcome);
  messages.set(code, String(error));
}
const ms = await timed(async () => Promise.all(values.map(async (value, at) => send(`key/${at}`, value).catch(note))));
const isOwnLockLost = lock?.signal.aborted ?? false;
process.send?.({ ms, failures, messages: [...messages.values()], isOwnLockLost } satisfies Sent);
