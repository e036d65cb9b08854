/**
 * A mutant is the real code with one deliberate mistake, inserted while the module is loaded (mutation testing). The
 * simulation, model or property that it names must catch it. Production code never refers to mutants.
 */
import { placesOf } from "./anchor.ts";

/** Code in one file, and its replacement. */
export interface Edit {
  /** Path in the repository. After a move the file is found by the code (`sources.ts`). */
  readonly file: string;
  /** Must occur exactly once, formatted in any way: a mutant whose code is gone or ambiguous is refused. */
  readonly find: string;
  readonly replace: string;
}

/** The kinds of simulation, with their flags. */
export const simulations = {
  simulation: [],
  "registry simulation": ["--registry"],
  "service simulation": ["--mode", "services"],
  "change simulation": ["--mode", "changes"],
  "decision simulation": ["--mode", "decisions"],
  "restart simulation": ["--mode", "restart"],
  "API simulation": ["--api"],
  "job simulation": ["--mode", "jobs"],
  "library simulation": ["--mode", "library"],
  "handler simulation": ["--mode", "handlers"],
  "limit simulation": ["--mode", "limits"],
  "platform simulation": ["--mode", "platform"],
  "true-clock simulation": ["--clocks", "true"],
  "amnesia simulation": ["--fault", "acceptor-amnesia"],
} as const;

export type Simulation = keyof typeof simulations;

/** A file that runs a model, a property or a simulation. An ordinary test needs no mutant. */
export type TestFile = `test/sim/${string}.test.ts`;

export interface Mutant extends Edit {
  readonly name: string;
  readonly area: string;
  /** The SPEC rule that it breaks, or `liveness` for an endless wait, or `bounds` for unbounded growth. */
  readonly rule: string;
  /** Why it is wrong, in one sentence. */
  readonly wrong: string;
  /** Further edits, if other code would still uphold the rule. */
  readonly also?: readonly Edit[];
  /** A kind of simulation, of which most seeds must fail, or a test file, which runs once. */
  readonly check: Simulation | TestFile;
  /** The simulator's `--only`. It keeps other checkers from failing first, or selects a part of a mode. */
  readonly only?: string;
  /** The failure message must match, so that an unrelated failure does not count. */
  readonly expected: RegExp;
}

export const editsOf = (mutant: Mutant): readonly Edit[] => [mutant, ...(mutant.also ?? [])];

/** @throws {Error} when the code to replace does not occur exactly once. */
function applied({ file, find, replace }: Edit, source: string): string {
  const places = placesOf(find, source);
  const [place] = places;
  if (place === undefined || places.length > 1)
    throw new Error(`${file} has ${places.length} times, not once: ${find}`);
  return source.slice(0, place.start) + replace + source.slice(place.end);
}

/** All of its edits in one file, one after the other. */
export const appliedAll = (edits: readonly Edit[], source: string): string =>
  edits.reduce((text, edit) => applied(edit, text), source);
