/**
 * Replaces the clocks, timers and random numbers that the client library uses, so the library needs no hooks. Code of a
 * simulated process gets those of its process. All other code gets the real ones.
 */
import { running, VirtualTimer } from "./client-process.ts";

/** @param onError receives rejections that nobody handles. @returns a function that restores the globals. */
export function useVirtualGlobals(onError: (error: unknown) => void): () => void {
  const { setTimeout: realSet, clearTimeout: realClear } = globalThis;
  const [realWall, realRandom] = [Date.now, Math.random];
  const realSteady = performance.now.bind(performance);
  const realValues = crypto.getRandomValues.bind(crypto);
  const restorers = [
    replace(globalThis, "setTimeout", (run: (...args: unknown[]) => void, ms = 0, ...args: unknown[]) => {
      return running.getStore()?.setTimer(() => run(...args), ms) ?? realSet(run, ms, ...args);
    }),
    replace(globalThis, "clearTimeout", (timer: VirtualTimer | NodeJS.Timeout | undefined) => {
      if (timer instanceof VirtualTimer) timer.isCancelled = true;
      else realClear(timer);
    }),
    replace(Date, "now", () => running.getStore()?.wallMs ?? realWall()),
    replace(performance, "now", () => running.getStore()?.steadyMs ?? realSteady()),
    // The simulated faults would fill the output with the library's warnings.
    replace(console, "warn", () => undefined),
    replace(Math, "random", () => running.getStore()?.rng.between(0, 1) ?? realRandom()),
    replace(crypto, "getRandomValues", (array: Uint8Array<ArrayBuffer> | Uint32Array<ArrayBuffer>) => {
      const rng = running.getStore()?.entropy;
      if (rng === undefined) return realValues(array);
      for (let at = 0; at < array.length; at += 1) array[at] = rng.whole(0, 2 ** 32 - 1);
      return array;
    }),
  ];
  process.on("unhandledRejection", onError);
  return () => {
    process.off("unhandledRejection", onError);
    for (const restore of restorers) restore();
  };
}

/** @returns a function that restores the property. */
export function replace(owner: object, name: string, value: unknown): () => void {
  const before = Object.getOwnPropertyDescriptor(owner, name);
  Object.defineProperty(owner, name, { configurable: true, writable: true, value });
  return () => {
    if (before === undefined) Reflect.deleteProperty(owner, name);
    else Object.defineProperty(owner, name, before);
  };
}
