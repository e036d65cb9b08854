/** Programs that race for the same decisions with concurrent calls, abort some of them, and wait. They check G7 and G12. */
import { SynodError } from "../../../../src/client/index.ts";
import { violated } from "../../violated.ts";
import type { Program, Stage, Workload } from "../stage.ts";

export const decisions = (stage: Stage): Workload => new Decisions(stage);

class Decisions implements Workload {
  readonly #stage: Stage;
  readonly #chosen = new Map<string, string>();
  /** The values of the proposals that have failed as `not-applied`. */
  readonly #refused = new Set<string>();
  #proposals = 0;
  #lastDecidedAt = 0;

  constructor(stage: Stage) {
    this.#stage = stage;
    for (const at of [0, 1, 2]) stage.start(`proposer${at}`, async (program) => this.#proposeOften(program));
    stage.start("waiter", async (program) => this.#waitOften(program));
  }

  awaited(): readonly [string, string] | null {
    return this.#lastDecidedAt > this.#stage.healedAt ? null : ["liveness", "no proposal has succeeded"];
  }

  end(): void {
    for (const value of this.#chosen.values())
      if (this.#refused.has(value)) violated("G7", `${value} has failed as not applied, and was chosen`);
  }

  /** Programs that call at about the same time draw from the same few ids. */
  #idFor({ rng }: Program): string {
    return `race-${Math.floor(this.#proposals / 4) + rng.whole(0, 3)}`;
  }

  async #proposeOften(program: Program): Promise<void> {
    program.link.onRequest = (body) => {
      if (body.includes('"proposals"')) this.#stage.world.count("proposals-shared");
    };
    for (; ; await program.sleep(0, 1_500))
      await Promise.all(Array.from({ length: program.rng.pick([1, 3, 5]) }, async () => this.#propose(program)));
  }

  async #propose(program: Program): Promise<void> {
    const { world } = this.#stage;
    const id = this.#idFor(program);
    const own = `${id}/${(this.#proposals += 1)}`;
    const controller = new AbortController();
    const abort = (): void => controller.abort(new SynodError("closed", "aborted", { outcome: "unknown" }));
    if (program.rng.chance(0.15)) setTimeout(abort, program.rng.whole(0, 300));
    const result = await program.call("decide", async () =>
      program.synod.decide(id, own, { signal: controller.signal }),
    );
    if (result instanceof Error) {
      if (SynodError.is(result) && result.outcome === "not-applied") this.#refused.add(own);
      return;
    }
    world.count(result.yours ? "proposal-won" : "proposal-lost");
    if (result.yours !== (result.value === own))
      violated("G12", `${own} got ${result.value} with yours: ${result.yours}`);
    this.#learn(id, result.value);
    this.#lastDecidedAt = world.now;
  }

  async #waitOften(program: Program): Promise<void> {
    for (; ; await program.sleep(0, 1_500)) {
      const id = this.#idFor(program);
      const wasChosen = this.#chosen.has(id);
      const result = await program.call("decision", async () => program.synod.decision(id, { wait: 3 }));
      if (result === null && wasChosen) violated("G7", `${id} was decided, and a later wait has found no value`);
      if (result === null || result instanceof Error) continue;
      if (!wasChosen) this.#stage.world.count("decision-awaited");
      this.#learn(id, result.text());
    }
  }

  #learn(id: string, value: string): void {
    const known = this.#chosen.get(id) ?? value;
    if (known !== value || !value.startsWith(`${id}/`)) violated("G12", `${id} has the values ${known} and ${value}`);
    this.#chosen.set(id, value);
  }
}
