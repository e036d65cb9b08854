/** Runs clients without interruption, and waits for their progress. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Caller } from "./caller.ts";

/** Leaves the processor to the regions. */
const pauseMs = 20;

/** Clients of one feature. They throw a `Violation` when a guarantee is broken. */
export interface Workload {
  /** Each function does one round of one client. */
  readonly clients: readonly (() => Promise<void>)[];
  /** Compares the stored data with what was acknowledged. No client is running. @returns a summary. */
  audit(): Promise<string>;
}

interface Running {
  rounds: number;
  isBusy: boolean;
}

export class Load {
  readonly #caller: Caller;
  readonly #controller: AbortController;
  readonly #workloads: Workload[] = [];
  readonly #clients: Running[] = [];
  #isPaused = false;

  /** @param controller ends the clients. A client that fails aborts it with its error. */
  constructor(caller: Caller, controller: AbortController) {
    this.#caller = caller;
    this.#controller = controller;
  }

  add(workload: Workload): void {
    this.#workloads.push(workload);
    for (const round of workload.clients) this.#run(round).catch((error: unknown) => this.#controller.abort(error));
  }

  async #run(round: () => Promise<void>): Promise<void> {
    const client: Running = { rounds: 0, isBusy: false };
    this.#clients.push(client);
    while (!this.#controller.signal.aborted) {
      if (!this.#isPaused) {
        client.isBusy = true;
        await round();
        client.isBusy = false;
        client.rounds += 1;
      }
      await sleep(pauseMs);
    }
  }

  /** Waits until every client has done three more rounds. */
  async progress(): Promise<void> {
    const wanted = this.#clients.map(({ rounds }) => rounds + 3);
    const hasProgressed = (): boolean => this.#clients.every(({ rounds }, at) => rounds >= (wanted[at] ?? 0));
    await this.#caller.until("all clients make progress", hasProgressed);
  }

  /** Runs `work` while no client has a request open. */
  async paused<Result>(work: () => Promise<Result>): Promise<Result> {
    this.#isPaused = true;
    await this.#caller.until("all clients end their rounds", () => this.#clients.every(({ isBusy }) => !isBusy));
    const result = await work();
    this.#isPaused = false;
    return result;
  }

  /** Call it inside `paused`. */
  async audit(): Promise<readonly string[]> {
    const summaries: string[] = [];
    for (const workload of this.#workloads) summaries.push(await workload.audit());
    return summaries;
  }
}
