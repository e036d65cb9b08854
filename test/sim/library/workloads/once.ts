/** Programs that call `once` for one key, with work that may fail, and one that breaks its lock. They check G20 and G21. */
import { Synod } from "../../../../src/client/index.ts";
import { violated } from "../../violated.ts";
import { gaveUp } from "../client-process.ts";
import type { Program, Stage, Workload } from "../stage.ts";
import { startWriters } from "./keys.ts";

const ttl = 3;
/** The most by which two clocks of the cluster differ. */
const skewMs = 500;

/** @param watches false for a client behind a proxy that refuses watches. */
function clientOf({ link }: Program, watches: boolean): Synod {
  const fetch = async (url: string, init: RequestInit): Promise<Response> => {
    return watches || !url.includes("/watch?") ? link.fetch(url, init) : new Response(null, { status: 403 });
  };
  return new Synod("http://synod", { share: true, fetch });
}

export function once(stage: Stage): Workload {
  const { truth, world } = stage;
  const holder = (revision?: number): string | undefined => truth.keys("lresult:once\0", revision)[0]?.key;
  /** For the mark of each run of the work: the lock's holder at its start, and the time of its end. */
  const runs = new Map<string, { readonly holder: string | undefined; endedAt: number }>();
  /** For each stored result: the revision that has deleted or replaced it. */
  const storedUntil = new Map<string, number>();
  const clients = new Map<Program, Synod>();
  const storedAt = new Map<string, number>();
  const isFresh = (mark: string): boolean => world.now < (runs.get(mark)?.endedAt ?? 0) + ttl * 1000 - skewMs;

  truth.listeners.push(({ key, mark, before, revision }) => {
    if (key !== "kresult") return;
    if (before !== null) storedUntil.set(before, revision);
    if (mark === null) {
      if (isFresh(before ?? "")) violated("G20", `${before} was deleted before its time`);
      return;
    }
    if (holder(revision) === undefined || holder(revision) !== runs.get(mark)?.holder)
      violated("G21", `${mark} was stored after its caller had lost the lock`);
    if (before !== null && isFresh(before)) violated("G20", `${mark} has replaced the fresh result ${before}`);
    storedUntil.set(mark, Infinity);
    storedAt.set(mark, world.now);
  });

  async function call(_: Stage, program: Program): Promise<void> {
    const { rng } = program;
    const usual = clients.get(program) ?? clientOf(program, true);
    clients.set(program, usual);
    // Without a watch, a client finds the result of another caller only when it gets the lock.
    const synod = rng.chance(0.6) ? clientOf(program, false) : usual;
    const [from, began] = [truth.revision, world.now];
    let own: string | undefined;
    const work = async (_signal: AbortSignal): Promise<string> => {
      if (own !== undefined) violated("G20", `one call has run its work again after ${own}`);
      const [mark, run] = [program.mark(), { holder: holder(), endedAt: Infinity }];
      own = mark;
      runs.set(mark, run);
      // A careless program does not look at the signal.
      await program.sleep(0, 3_000);
      run.endedAt = world.now;
      if (rng.chance(0.2)) throw gaveUp;
      return mark;
    };
    // A call with a signal waits for the lock in another way (G22).
    const signal = rng.chance(0.3) ? new AbortController().signal : undefined;
    const result = await program.attempt("once", async () => synod.once("result", { ttl, lockTtl: 5, signal }, work));
    if (result === gaveUp && own === undefined) violated("G21", "a caller got the error of another caller's work");
    if (result instanceof Error) return world.count(result === gaveUp ? "work-failed" : "once-failed");
    if ((storedUntil.get(result) ?? 0) <= from) violated("G20", `${result} was not stored at any time during its call`);
    const isStale = began > (storedAt.get(result) ?? 0) + ttl * 1000 + skewMs;
    if (isStale) violated("G20", `${result} was no longer fresh when its call began`);
    world.count(result === own ? "result-computed" : "result-shared");
  }

  const callSeveral = async (_: Stage, program: Program): Promise<unknown> =>
    Promise.all([call(stage, program), call(stage, program), call(stage, program)]);

  stage.start("breaker", async (program) => {
    for (; stage.hasFaults; await program.sleep(2_000, 8_000))
      await program.call("break", async () => program.synod.breakLock("result:once"));
  });
  const calling = startWriters(stage, [call, callSeveral]);
  return { awaited: () => (calling() ? ["G21", "a call of once has not ended"] : null) };
}
