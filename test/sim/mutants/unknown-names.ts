/** Finds the names in a mutant's edits that a rename has left behind. Such a mutant would fail for the wrong reason. */
import { transformSync } from "esbuild";
import { sourceOf, sources } from "./sources.ts";
import type { Edit } from "./mutant.ts";

const reservedWords = new Set(
  `break case catch class const continue debugger default delete do else enum export extends false finally for function
  if import in instanceof new null return super switch this throw true try typeof var void while with`.split(/\s+/),
);

const marker = "undeclared$";
const namesIn = (code: string): readonly string[] => code.match(/[A-Za-z_$][\w$]*/g) ?? [];

const productNames = new Set(sources().flatMap((file) => namesIn(sourceOf(file))));

/**
 * @param changed the text of a file after its edits.
 * @returns the variables that are not in scope, and the members that no source file mentions.
 * @throws {Error} if the text does not parse.
 */
export function unknownNames(edits: readonly Edit[], changed: string): readonly string[] {
  // A name in `find` counts too, because the edit may have removed its declaration.
  const names = edits.flatMap(({ find, replace }) => namesIn(`${find} ${replace}`));
  const candidates = names.filter((name) => !(name in globalThis) && !reservedWords.has(name));
  // esbuild substitutes a defined name only where no declaration is in scope.
  const define = Object.fromEntries(candidates.map((name) => [name, marker + name]));
  const { code } = transformSync(changed, { loader: "ts", define });
  const variables = namesIn(code).flatMap((name) => (name.startsWith(marker) ? [name.slice(marker.length)] : []));
  const members = edits.flatMap(({ replace }) => replace.match(/(?<=[\w)\]?]\.)[A-Za-z_$][\w$]*/g) ?? []);
  return [...new Set([...variables, ...members.filter((name) => !productNames.has(name))])];
}
