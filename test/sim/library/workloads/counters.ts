/**
 * Programs that add to a bounded counter, alone and in shared requests, and transfer amounts between two others. Each add
 * has an amount of its own, so a change of a counter identifies its call. They check V6, V7, G6 and G7.
 */
import { violated } from "../../violated.ts";
import type { Program, Stage, Workload } from "../stage.ts";
import { startWriters } from "./keys.ts";

const bounds = { min: -60, max: 60 };
const isWithin = (sum: number): boolean => sum >= bounds.min && sum <= bounds.max;

export function counters(stage: Stage): Workload {
  const { truth, world, writes } = stage;
  /** The mark of the call that adds or subtracts each amount. */
  const marks = new Map<number, string>();
  /** The value that each call has written. */
  const sums = new Map<string, number>();
  /** All values of each counter, oldest first. */
  const values: Readonly<Record<string, number[]>> = { kstock: [0], kleft: [0], kright: [0] };
  const valueOf = (key: string): number => values[key]?.at(-1) ?? 0;

  truth.listeners.push(({ key, text, revision }) => {
    const [sum, mark] = [Number(text), marks.get(Math.abs(Number(text) - valueOf(key)))];
    if (mark === undefined) violated("V6", `${key} went from ${valueOf(key)} to ${text}, which no call has asked for`);
    if (!isWithin(sum)) violated("V6", `${mark} has moved ${key} beyond its bounds, to ${sum}`);
    values[key]?.push(sum);
    if (key === "kright") return;
    sums.set(mark, sum);
    writes.addEffect(mark, revision);
  });
  truth.invariants.push(() => {
    const total = valueOf("kleft") + valueOf("kright");
    if (total !== 0) violated("V7", `transfers have changed the total by ${total}`);
  });

  function draw(program: Program): readonly [mark: string, by: number] {
    const [mark, amount] = [program.mark(), marks.size + 1];
    marks.set(amount, mark);
    return [mark, program.rng.pick([amount, -amount])];
  }

  async function add(_: Stage, program: Program): Promise<void> {
    const [mark, by] = draw(program);
    const stock = values["kstock"] ?? [];
    const from = stock.length - 1;
    const result = await program.call("add", async () => program.synod.add("stock", by, bounds));
    writes.report(mark, result, result === null ? "not-applied" : writes.outcomeOf(result, `"by":${by},`));
    if (result instanceof Error) return;
    world.count(result === null ? "add-refused" : "add-applied");
    if (result === null && stock.slice(from).every((value) => isWithin(value + by)))
      violated("V6", `${mark} was refused, although ${by} fitted during the whole call`);
    if (result !== null && result !== sums.get(mark))
      violated("V6", `${mark} returned ${result}, but has written ${sums.get(mark)}`);
  }

  const addSeveral = async (_: Stage, program: Program): Promise<unknown> =>
    Promise.all([add(stage, program), add(stage, program), add(stage, program)]);

  async function transfer(_: Stage, program: Program): Promise<void> {
    const [mark, by] = draw(program);
    const result = await program.call("transfer", async () =>
      program.synod.transact((transaction) => {
        // Only the second add has bounds, so a refusal must also stop an add that comes before it.
        transaction.add("left", -by);
        transaction.add("right", by, { min: -20, max: 20 });
      }),
    );
    writes.report(mark, result, writes.outcomeOf(result, `"by":${by},`));
    if (!(result instanceof Error)) world.count("transfer-applied");
    else if ("code" in result && result.code === "out-of-bounds") world.count("transfer-refused");
  }

  const writing = startWriters(stage, [add, addSeveral, transfer]);
  return { awaited: () => (writing() ? ["liveness", "a call has not ended"] : null) };
}
