/** Checks which regions a cluster may have. `location-hints.ts` lists all possible ones. Pure. */
import { UsageError } from "../program/errors.ts";
import { isLocationHint, locationHints } from "../support/names/location-hints.ts";

export const defaultRegions: readonly string[] = ["wnam", "enam", "weur"];

export interface Regions {
  /** The regions in which new namespaces are created. */
  readonly regions: readonly string[];
  /** Earlier values of `regions`, the newest first. Existing namespaces may still be in these regions. */
  readonly earlier: readonly (readonly string[])[];
  /** Further regions that get a process in a cluster, so that namespaces can be moved there. */
  readonly spare: readonly string[];
}

/** The lists of regions in the variable `SYNOD_REGIONS`: the current list, and then the earlier ones. */
export const listsOf = ({ regions, earlier }: Regions): readonly (readonly string[])[] => [regions, ...earlier];

/** Every region that may hold a namespace. */
export const allRegions = (all: Regions): readonly string[] => [...new Set([...listsOf(all).flat(), ...all.spare])];

/** Requires three or five different regions. An even number tolerates no more failures, and seven cost too much. */
export function checkRegions(regions: readonly string[]): readonly string[] {
  checkNames(regions);
  if (regions.length !== 3 && regions.length !== 5) {
    throw new UsageError(`a cluster has 3 or 5 regions, not ${regions.length}`);
  }
  return regions;
}

/** Requires known regions without duplicates, in any number. */
export function checkNames(regions: readonly string[]): readonly string[] {
  for (const [index, region] of regions.entries()) {
    if (!isLocationHint(region)) {
      throw new UsageError(`unknown region "${region}": choose from ${locationHints.join(", ")}`);
    }
    if (regions.indexOf(region) !== index) throw new UsageError(`region "${region}" is named twice`);
  }
  return regions;
}

/** The name of the binding through which a region's process calls another region. */
export const peerBinding = (region: string): string => `PEER_${region.replaceAll("-", "_")}`;
