/** Programs that put, delete and read keys, alone, in batches and in transactions. They check G6 and G7. */
import { op, SynodError, type Store } from "../../../../src/client/index.ts";
import { lower } from "../../../support/lower-limits.ts";
import { violated } from "../../violated.ts";
import type { Program, Stage, Workload } from "../stage.ts";

export const keyPrefix = "data/";
const sharedKeys = ["a", "b", "c", "d", "e", "f"].map((name) => `${keyPrefix}${name}`);

/** Each key is deleted by one call at most, so its name identifies the call. */
const deletionOf = (key: string): string => `the deletion of ${key}`;

/** Records the effects on the keys below `keyPrefix`. */
export function recordKeyEffects({ truth, writes }: Stage): void {
  truth.listeners.push(({ key, mark, revision, isExpiry }) => {
    if (key.startsWith(`k${keyPrefix}`) && !isExpiry) writes.addEffect(mark ?? deletionOf(key.slice(1)), revision);
  });
}

export function keys(stage: Stage): Workload {
  recordKeyEffects(stage);
  if (stage.rng.chance(0.5)) narrowNowAndThen(stage);
  const writing = startWriters(stage, [put, put, conditionalPut, replace, batch, batch, transact, read]);
  return { awaited: () => (writing() ? ["liveness", "a call has not ended"] : null) };
}

/** For some seconds the replicas have room for only a part of a batch. */
export function narrowNowAndThen(stage: Stage): void {
  const { world, rng } = stage;
  world.after(rng.between(1_000, 4_000), () => {
    if (!stage.hasFaults) return;
    const widen = lower({ waitingCommands: 1 });
    world.after(rng.between(1_000, 8_000), () => {
      widen();
      narrowNowAndThen(stage);
    });
  });
}

type Step = (stage: Stage, program: Program) => Promise<unknown>;

/** @returns a function that tells whether a program is still writing. */
export function startWriters(stage: Stage, steps: readonly Step[]): () => boolean {
  const active = new Set<Program>();
  for (const name of ["writer0", "writer1"]) {
    stage.start(name, async (program) => {
      active.add(program);
      for (; stage.hasFaults; await program.sleep(0, 2_500)) await program.rng.pick(steps)(stage, program);
      active.delete(program);
    });
  }
  return () => [...active].some(({ process }) => process.isAlive);
}

/** @param store a client, a lock or the store of a job. @returns the result or the error. */
export async function put(
  { writes }: Stage,
  program: Program,
  store: Store = program.synod,
  key = program.rng.pick(sharedKeys),
): Promise<unknown> {
  const { rng, process } = program;
  const mark = program.mark();
  const signal = rng.chance(0.1) ? process.abortAfter(rng.between(0, 300)) : undefined;
  const result = await program.call("put", async () => store.put(key, mark, { signal }));
  writes.report(mark, result);
  if (!(result instanceof Error) && !writes.effectsOf(mark).includes(result.revision))
    violated("G7", `${mark} was reported at revision ${result.revision}, where it did not take effect`);
  return result;
}

async function conditionalPut({ writes }: Stage, program: Program): Promise<void> {
  const [key, mark] = [program.rng.pick(sharedKeys), program.mark()];
  const condition = program.rng.pick(["absent", "present"] as const);
  writes.report(mark, await program.call("put", async () => program.synod.put(key, mark, { if: condition })));
}

/** Puts a new key, deletes it and puts it again. A late copy of a write would undo the next one. */
export async function replace(stage: Stage, program: Program): Promise<void> {
  const key = `${keyPrefix}${program.mark().slice(1, -1)}`;
  await put(stage, program, program.synod, key);
  stage.writes.begin(program.process.name, deletionOf(key));
  const result = await program.call("delete", async () => program.synod.delete(key));
  const isVoid = result === null;
  stage.writes.report(deletionOf(key), result, isVoid ? "not-applied" : stage.writes.outcomeOf(result, key));
  await put(stage, program, program.synod, key);
}

/** Sometimes the next request takes effect, with or without a response, and all its retries are refused. */
function mayRefuseRetries({ world }: Stage, { link, rng }: Program): void {
  if (!rng.chance(0.2)) return;
  if (rng.chance(0.5)) link.failFor("response-reset", 1);
  world.after(1, () => link.failFor("request-overloaded", 16_000));
}

async function batch(stage: Stage, program: Program): Promise<void> {
  const { rng } = program;
  const puts = sharedKeys.slice(rng.whole(0, 4)).map((key) => ({ key, mark: program.mark() }));
  mayRefuseRetries(stage, program);
  const ended = await program.call("batch", async () =>
    program.synod.batch(puts.map(({ key, mark }) => op.put(key, mark))),
  );
  if (!(ended instanceof Error) && ended.some((one) => SynodError.is(one)))
    violated("G61", "a batch without conditions has resolved although a write has failed");
  const each = SynodError.is(ended) ? (ended.details["results"] as readonly unknown[] | undefined) : undefined;
  const results = each ?? ended;
  for (const [at, { mark }] of puts.entries())
    stage.writes.report(mark, results instanceof Error ? results : results[at]);
  if (!(results instanceof Error) && new Set(results.map((one) => SynodError.is(one))).size === 2)
    stage.world.count("batch-partly-applied");
}

/** Writes several keys at one revision. */
export async function transact({ writes }: Stage, program: Program): Promise<void> {
  const { rng, synod } = program;
  const puts = sharedKeys.slice(rng.whole(0, 5)).map((key) => ({ key, mark: program.mark() }));
  const result = await program.call("transaction", async () =>
    synod.transact(async (transaction) => {
      await transaction.get(rng.pick(sharedKeys));
      for (const { key, mark } of puts) transaction.put(key, mark);
    }),
  );
  for (const { mark } of puts) writes.report(mark, result);
}

/** A listing is the true state at a revision within the call. */
async function read({ truth, world }: Stage, program: Program): Promise<void> {
  const from = truth.revision;
  const result = await program.call("list", async () => program.synod.list(keyPrefix));
  if (result instanceof Error) return;
  const { entries, revision } = result;
  const found = entries.map((entry) => entry.text()).join();
  const expected = truth
    .keys(`k${keyPrefix}`, revision)
    .map(({ mark }) => mark)
    .join();
  if (!(revision >= from && revision <= truth.revision) || found !== expected)
    violated("G7", `${program.process.name} listed ${found} at revision ${revision}, instead of ${expected}`);
  world.count("listing-checked");
}
