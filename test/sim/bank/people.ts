/** The customers, who order and cancel, and the operator, who does what the logs and errors advise. */
import { SynodError, type Run, type Synod } from "../../../src/client/index.ts";
import type { AttentionJson } from "../../../src/client/json-types.ts";
import { workflow } from "./app.ts";
import { itemKinds } from "./outside.ts";
import type { Program, Town } from "./town.ts";

export interface Order {
  readonly number: number;
  readonly items: readonly string[];
  readonly deadline?: number;
  run?: Run;
  /** Synod has confirmed a cancel, so the order must not be shipped. */
  isCancelled?: boolean;
}

export function itemsOf({ rng }: Town): readonly string[] {
  const kindOf = (): string =>
    rng.chance(0.03) ? itemKinds.soldOut : rng.chance(0.15) ? itemKinds.stuck : itemKinds.plain;
  return Array.from({ length: rng.whole(2, 4) }, (_, at) => `${at}-${kindOf()}`);
}

const refusalOf = async (call: Promise<unknown>): Promise<SynodError | null> =>
  call.then(
    () => null,
    (error: unknown) => {
      if (SynodError.is(error) && error.status < 500) return error;
      throw error;
    },
  );

async function place(synod: Synod, order: Order): Promise<Run> {
  const { number, items, deadline } = order;
  order.run = await synod
    .workflow(workflow)
    .start({ number, items, cents: 1200 }, { key: `order-${number}`, deadline });
  return order.run;
}

const habits = ["keeps", "keeps", "cancels", "cancels", "cleans-up-later", "retries-the-refund"] as const;

export async function shop({ world, rng }: Town, { synod, process }: Program, order: Order): Promise<void> {
  await process.sleep(rng.between(0, 40_000));
  const run = await place(synod, order);
  const habit = rng.pick(habits);
  if (habit !== "keeps") {
    await process.sleep(rng.between(0, rng.pick([1_000, 12_000])));
    const refusal = await refusalOf(run.cancel());
    if (refusal?.code !== "invalid-argument" || !/cleanUp: true .* cleanUp: false/.test(refusal.message))
      throw new Error(`[J107] a cancel without a choice was not refused: ${refusal?.message}`);

    const { state } = await run.cancel({ cleanUp: habit === "cancels" });
    order.isCancelled = state !== "done";
    if (state !== "done") world.count(`customer-${habit}`);
    if (state === "cancelled") {
      await process.sleep(rng.between(0, 15_000));
      await refusalOf(habit === "retries-the-refund" ? run.retry({ from: "refund" }) : run.cancel({ cleanUp: true }));
    }
  }

  // The browser sends the order's form again.
  await run.ended();
  if (rng.chance(0.5)) await place(synod, order);
}

export class Operator {
  readonly #town: Town;
  readonly #program: Program;
  readonly #orders: Order[];
  readonly #reordered = new Set<string>();
  /** The runs whose `release` was repeated. A stuck item would advise that for ever. */
  readonly #released = new Set<string>();
  /** The number of advices that the operator still follows. */
  busy = 0;

  constructor(town: Town, orders: Order[]) {
    this.#town = town;
    this.#orders = orders;
    this.#program = town.start("operator", async () => undefined);
  }

  /** Types the command in a line of a worker's log, when the run has failed. */
  read(line: string): void {
    const [, id, from] = /synod run retry (\S+)(?: --from (\S+))?/.exec(line) ?? [];
    if (id === undefined || (from === "release" && this.#released.has(id))) return;
    if (from === "release") this.#released.add(id);
    this.#town.world.count(from === undefined ? "log-advises-retry" : "log-advises-clean-up");
    this.#follow(async (synod) => {
      const run = synod.run(id);
      if ((await run.ended()).state === "failed") await this.#retry(run, from);
    });
  }

  /** Watches `/attention`. Once a step needs a deployment, the developer takes longer for it than the step's usual retries. */
  async watchAttention({ synod, process, fetch }: Program): Promise<void> {
    const { world } = this.#town;
    for (; ; await process.sleep(10_000)) {
      const response = await fetch("http://synod/attention", { signal: process.abortAfter(5_000) }).catch(() => null);
      const { items = [] } = ((await response?.json().catch(() => null)) ?? {}) as Partial<AttentionJson>;
      if (!items.some(({ name, message }) => name === "confirm" && message.includes("needs a deployment"))) continue;

      world.count("attention-names-deployment");
      if (this.#town.deployment === "wrong") await process.sleep(15_000);
      this.#town.deployment = "mended";
      for await (const { id } of synod.queue("confirm").jobs("waiting")) await refusalOf(synod.retryJob(id));
    }
  }

  /** A crashed worker logs nothing, so the operator also retries each failed run that `/attention` counts. */
  checkFailedRuns(): void {
    this.#follow(async (synod) => {
      const failed = await Array.fromAsync(synod.workflow(workflow).runs({ state: "failed" }));
      await Promise.all(failed.map(async ({ id }) => this.#retry(synod.run(id), undefined)));
    });
  }

  #follow(work: (synod: Synod) => Promise<void>): void {
    const { process, synod } = this.#program;
    const { world, rng } = this.#town;
    this.busy += 1;
    process.receive(rng.between(100, 5_000), () => {
      work(synod).then(
        () => (this.busy -= 1),
        (error: unknown) => world.fail(error),
      );
    });
  }

  async #retry(run: Run, from: string | undefined): Promise<void> {
    const { world } = this.#town;
    const advice = (await refusalOf(run.retry({ from })))?.message;
    await run.ended();
    if (advice === undefined || advice.includes("the run is done")) return;
    if (advice.includes("wait for its end")) return this.#retry(run, from);

    const step = /`--from (\S+)`/.exec(advice)?.[1];
    if (step !== undefined) {
      world.count("refusal-names-clean-up");
      return this.#retry(run, step);
    }

    if (!advice.includes("Start a new run with a new key")) throw new Error(`[J104] no advice helps: ${advice}`);
    if (this.#reordered.has(run.id) || !this.#town.hasFaults) return;
    world.count("refusal-advises-new-run");
    this.#reordered.add(run.id);
    const order = { number: this.#orders.length, items: itemsOf(this.#town) };
    this.#orders.push(order);
    await place(this.#program.synod, order);
  }
}
