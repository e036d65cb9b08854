/** The real lookup against objects that do not change meanwhile. Used by the invariants of `lists.ts` and `chain.ts`. */
import { stepIdentity, type StoredIdentity } from "../../../../src/paxos/identity.ts";
import { startInitialization, stepInitialization } from "../../../../src/paxos/initialization.ts";
import type { InitializationResult, InitializationStep } from "../../../../src/paxos/initialization.ts";
import type { RegionLists } from "../../../../src/paxos/messages.ts";
import { namespace } from "../../../support/memory-acceptor.ts";

/** The lists of a value such as `cde;abc`, in which each letter is a region. */
export const listsIn = (text: string): RegionLists => text.split(";").map((list) => list.split(""));

/** The results for every order of the answers, and if `mayFail`, for every selection of failed calls. */
export function lookupResults(
  [newest = [], ...earlier]: RegionLists,
  identityIn: (region: string) => StoredIdentity | null,
  { thorough, mayFail }: { readonly thorough: boolean; readonly mayFail: boolean },
): readonly InitializationResult[] {
  const seen = new Set<string>();
  const resultsAfter = ({ state, result }: InitializationStep): readonly InitializationResult[] => {
    if (result !== null) return [result];
    const answers = state.regions.map((region) =>
      state.answers.has(region) ? Number(state.answers.get(region) === null) : 2,
    );
    const key = `${state.lists.length} ${answers.join("")}`;
    if (seen.has(key)) return [];
    seen.add(key);
    return state.regions
      .filter((region) => !state.answers.has(region))
      .flatMap((region) => {
        const { identity } = stepIdentity(identityIn(region), { namespace, region }, { type: "identify" }, "");
        return [identity, ...(mayFail ? [null] : [])].flatMap((one) =>
          resultsAfter(stepInitialization(state, region, one)),
        );
      });
  };
  return resultsAfter(startInitialization("lookup", "c", newest, thorough, earlier));
}
