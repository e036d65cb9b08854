/**
 * A broken twin: the real code with one mistake in it, made on purpose while the module is loaded. The check it names must
 * catch it; nothing in production code knows of it.
 */
import { placesOf } from "./anchor.ts";

/** Code in one file, and what stands in its place in the twin. */
export interface Edit {
  /** Path in the repository. After a move the file is found by the code (`sources.ts`). */
  readonly file: string;
  /** Must occur exactly once, formatted in any way: a twin whose code is gone or ambiguous is refused. */
  readonly find: string;
  readonly replace: string;
}

/** The kinds of simulation, each with what the simulator is told for it. */
export const simulations = {
  simulation: [],
  "registry simulation": ["--registry"],
  "service simulation": ["--services"],
  "crowd simulation": ["--crowds"],
  "API simulation": ["--api"],
  "job simulation": ["--jobs"],
  "clock simulation": ["--clocks", "wrong"],
} as const;

export interface Twin extends Edit {
  readonly name: string;
  readonly area: string;
  /** The rule of SPEC.md that it breaks; or `liveness`: somebody waits for ever, or `bounds`: something grows for ever. */
  readonly rule: string;
  /** Why it is wrong, in one sentence. */
  readonly wrong: string;
  /** The other guards of the same rule, where one alone would still hold. */
  readonly also?: readonly Edit[];
  /** Seed after seed of whole clusters, perhaps with guests; or a test file, run once. */
  readonly check: keyof typeof simulations | `test/${string}.test.ts`;
  /** What the failure must say: caught by chance is not caught. */
  readonly expected: RegExp;
}

export const editsOf = (twin: Twin): readonly Edit[] => [twin, ...(twin.also ?? [])];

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
