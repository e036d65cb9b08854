/** The mutant that this process is to run with: named by an environment variable, looked up in the catalogue. */
import { catalogue, harmless } from "./catalogue/all.ts";
import { byUrl } from "./apply-edits.ts";
import { environmentName } from "./process.ts";
import { editsOf, type Edit, type Mutant } from "./mutant.ts";

/** @throws {Error} when no mutant has this name. */
function mutantNamed(name: string): Mutant {
  const mutant = [...catalogue, harmless].find((one) => one.name === name);
  if (mutant === undefined) throw new Error(`no mutant is called ${JSON.stringify(name)}`);
  return mutant;
}

/** The edits of this process's mutant, by the URL of the file they are made in. */
export const editsByUrl = (): ReadonlyMap<string, readonly Edit[]> =>
  byUrl(editsOf(mutantNamed(process.env[environmentName] ?? "")));
