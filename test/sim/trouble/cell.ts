/** Makes one call under one fault, ends it in one way, and records what happens. */
import type { Pipeline } from "../../../src/client/pipeline.ts";
import { Shown, type Call, type Library, type Scene } from "./call.ts";
import type { Fault } from "./line.ts";
import { url, type Program, type Stage } from "./stage.ts";

export const endings = ["signal", "abort", "close", "dispose", "timeout"] as const;
export type Ending = (typeof endings)[number];

/** The abort comes after a first late response, so it hits the second request of a call. */
export const endsAfterMs = { signal: 200, abort: 2_800, close: 800, dispose: 800 } as const;
export const watchedMs = 60_000;
export const probedAfterMs = 2_500;

/** Times are in ms since the call began. `Infinity` means that the end was not seen. */
export interface Cell {
  /** `ok`, a result, the code or name of an error, or `goes on`. */
  readonly outcome: string;
  readonly endMs: number;
  readonly requests: number;
  readonly lastRequestMs: number;
  /** Until then the process had a timer or an open request. */
  readonly busyMs: number;
  /** When the program got past the end of its `await using`. Null if it has not disposed of the client. */
  readonly disposedMs: number | null;
  readonly isHeld: boolean;
}

/** What a program needs for its set-up, and what ends its call. */
export interface Setting {
  readonly scene: Scene;
  /** Resolves when the program can go on. */
  readonly end: (ending: Ending) => Promise<void>;
}

export function settingOf(
  stage: Stage,
  library: Library,
  { process, line }: Program,
  hasSignal: boolean,
  timeout?: number,
): Setting {
  const synod = new library.Synod(url, { fetch: line.fetch, share: true, timeout });
  const controller = new AbortController();
  const pipelines: Pipeline[] = [];

  const scene: Scene = {
    synod,
    name: process.name,
    options: hasSignal ? { signal: controller.signal } : {},
    pipeline: (options) => {
      const pipeline = new library.Pipeline({ ...options, url, open: line.openSocket });
      pipelines.push(pipeline);
      return pipeline;
    },
    elsewhere: async (main) => stage.runElsewhere(`neighbour of ${process.name}`, main),
    sleep: async (ms) => process.sleep(ms),
  };

  const end = async (ending: Ending): Promise<void> => {
    if (ending === "signal") controller.abort(new DOMException("The operation timed out", "TimeoutError"));
    if (ending === "abort") controller.abort();
    if (ending === "close") for (const client of [synod, ...pipelines]) client.close();
    if (ending === "dispose") {
      for (const pipeline of pipelines) pipeline.close();
      await synod[Symbol.asyncDispose]();
    }
  };
  return { scene, end };
}

/** @returns null if the call cannot have this fault or this ending. */
export async function measure(
  stage: Stage,
  library: Library,
  call: Call,
  fault: Fault,
  ending: Ending,
): Promise<Cell | null> {
  const hasSignal = ending === "signal" || ending === "abort";
  if (hasSignal && call.takesSignal === false) return null;

  // The seed is the same for all calls, so that calls with the same behaviour get the same cell.
  const program = stage.start(`${fault}-${ending}`);
  const { process, line } = program;
  const { scene, end } = process.enter(() => settingOf(stage, library, program, hasSignal, call.timeout));
  const makeCall = await process.enter(async () => {
    // Before Synod's first response, the library takes some failures for a wrong address.
    if (fault !== "new") await scene.synod.now();
    return call.prepare(scene);
  });
  if (fault === "new" && line.wasUsed) {
    process.die();
    return null;
  }

  const began = process.steadyMs;
  let seen = { outcome: "goes on", endMs: Infinity, isHeld: false };
  const follow = async (): Promise<void> => {
    const { outcome, isOwner } = await process.enter(async () => outcomeOf(makeCall));
    seen = { outcome, endMs: process.steadyMs - began, isHeld: false };

    // The renewals of what the call has returned have their own rows.
    if (isOwner) return process.die();

    const { isHeld } = call;
    if (isHeld === undefined) return;
    await stage.sleep(probedAfterMs);
    seen.isHeld = await stage.runElsewhere(`observer of ${scene.name}`, async (observer) =>
      isHeld(observer, scene.name, line.responses),
    );
  };

  let disposedMs = null as number | null;
  const endCall = async (): Promise<void> => {
    if (ending !== "dispose") return end(ending);
    disposedMs = Infinity;
    await end(ending);
    disposedMs = process.steadyMs - began;
  };

  line.begin(fault);
  const followed = follow();
  if (ending !== "timeout") process.receive(endsAfterMs[ending], () => void endCall());
  const untilIdle = async (): Promise<void> => {
    await followed;
    while (process.busyUntilMs === Infinity) await stage.sleep(1_000);
  };
  await Promise.race([untilIdle(), stage.sleep(watchedMs)]);

  const lastRequestMs = (line.sentAt.at(-1) ?? began) - began;
  const busyMs = process.busyUntilMs - began;
  const cell = { ...seen, requests: line.sentAt.length, lastRequestMs, busyMs, disposedMs };
  process.die();
  return cell;
}

/** `isOwner` is true if the call has returned something that the program must release or close. */
async function outcomeOf(makeCall: () => unknown): Promise<{ readonly outcome: string; readonly isOwner: boolean }> {
  try {
    const result = await makeCall();
    return { outcome: result instanceof Shown ? result.text : "ok", isOwner: Symbol.asyncDispose in Object(result) };
  } catch (error) {
    const { code, name, outcome } = error as {
      readonly code?: unknown;
      readonly name: string;
      readonly outcome?: string;
    };
    const kind = typeof code === "string" ? code : name;
    return { outcome: outcome === "unknown" ? `${kind}?` : kind, isOwner: false };
  }
}
