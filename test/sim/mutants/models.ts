/** The mutants of the models: the same kind of mistakes, tried in every order of events that a small model allows. */
import { barrierMutants } from "../model/barrier/mutants.ts";
import { explore, type Exploration } from "../model/explorer.ts";
import { logMutants } from "../model/log/mutants.ts";
import { singleDecree } from "../model/single-decree/model.ts";
import { mutants as singleDecreeMutants } from "../model/mutants/all.ts";

interface ModelMutant {
  readonly name: string;
  readonly rule: string;
  readonly firstBreaks: string;
  run(): Exploration;
}

export interface ModelJudgement {
  readonly model: string;
  readonly name: string;
  readonly rule: string;
  /** The first violated invariant. Null if there was none, or not the expected one. */
  readonly caughtBy: string | null;
  readonly states: number;
  readonly seconds: number;
}

const models: Readonly<Record<string, readonly ModelMutant[]>> = {
  decree: singleDecreeMutants.map((mutant) => ({
    ...mutant,
    run: () => explore(singleDecree(mutant.budgets, mutant.roles)),
  })),
  log: logMutants,
  barrier: barrierMutants,
};

export function* judgeModels(): Generator<ModelJudgement> {
  for (const [model, mutants] of Object.entries(models)) {
    for (const mutant of mutants) {
      const { name, rule, firstBreaks } = mutant;
      const began = performance.now();
      const { states, violation } = mutant.run();
      const caughtBy = violation?.invariant === firstBreaks ? firstBreaks : null;
      yield { model: `model ${model}`, name, rule, caughtBy, states, seconds: (performance.now() - began) / 1000 };
    }
  }
}
