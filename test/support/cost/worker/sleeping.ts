/**
 * Skips the time in which all objects sleep, so that an hour of sparse traffic can be counted in a minute. Timers and calls
 * take their real time. This module rings the alarms and evicts idle objects, because the runtime's clock does not skip.
 */
import type { Bindings } from "../../../../workers/bindings.ts";
import { isAnyAwake } from "./awake.ts";
import { forward } from "./entry.ts";

/** Cloudflare evicts an object that has been idle for this long. */
const evictionMs = 10_000;
const pollMs = 25;

interface Sleeper {
  readonly binding: "ACCEPTOR" | "REPLICA";
  readonly name: string;
  alarmAt: number | null;
  isInMemory: boolean;
}

interface Stub {
  readonly ring: () => Promise<void>;
  readonly evict: () => Promise<void>;
}

const sleepers = new Map<string, Sleeper>();

/** Must be called first in the constructor of an object that has the methods of `Stub`. */
export function takeOverTime(binding: Sleeper["binding"], { id, storage }: DurableObjectState): void {
  const sleeper = sleepers.get(id.toString()) ?? { binding, name: id.name ?? "", alarmAt: null, isInMemory: true };
  sleepers.set(id.toString(), sleeper);
  sleeper.isInMemory = true;
  storage.getAlarm = () => Promise.resolve(sleeper.alarmAt);
  storage.setAlarm = (at) => Promise.resolve(void (sleeper.alarmAt = Number(at)));
  storage.deleteAlarm = () => Promise.resolve(void (sleeper.alarmAt = null));
}

const stubOf = ({ binding, name }: Sleeper, env: Bindings): Stub => env[binding].getByName(name) as unknown as Stub;

/** Lets the time pass until `end`, in ms since 1970. */
export async function passUntil(end: number, env: Bindings): Promise<void> {
  const ringing: Promise<void>[] = [];
  while (Date.now() < end) {
    for (const sleeper of sleepers.values()) {
      if ((sleeper.alarmAt ?? Infinity) > Date.now()) continue;
      sleeper.alarmAt = null;
      ringing.push(stubOf(sleeper, env).ring());
    }
    await scheduler.wait(pollMs);
    if (isAnyAwake()) continue;
    const next = Math.min(end, ...[...sleepers.values()].map(({ alarmAt }) => alarmAt ?? Infinity));
    if (next - Date.now() > evictionMs) await evictAll(env);
    forward(Math.max(0, next - Date.now()));
  }
  await Promise.all(ringing);
}

async function evictAll(env: Bindings): Promise<void> {
  for (const sleeper of sleepers.values()) {
    // The call fails, because it ends the object.
    if (sleeper.isInMemory)
      await stubOf(sleeper, env)
        .evict()
        .catch(() => undefined);
    sleeper.isInMemory = false;
  }
}
