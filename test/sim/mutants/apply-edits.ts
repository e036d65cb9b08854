/** Applies a mutant's edits while Node loads the files. Called by `hook.ts` and `test/sim/time/mutant-hook.ts`. */
import { registerHooks } from "node:module";
import { fileOf } from "./sources.ts";
import { appliedAll, type Edit } from "./mutant.ts";

/** Edits by the URL of the file that they are made in. */
export function byUrl(edits: readonly Edit[]): ReadonlyMap<string, readonly Edit[]> {
  const found = new Map<string, Edit[]>();
  for (const edit of edits) {
    const { href } = new URL(`../../../${fileOf(edit)}`, import.meta.url);
    found.set(href, [...(found.get(href) ?? []), edit]);
  }
  return found;
}

/**
 * Loading a file throws unless the code to replace occurs exactly once.
 * @param edits by the URL of the file that they change.
 * @returns the files that are not loaded yet, and so not yet changed.
 */
export function putIn(edits: ReadonlyMap<string, readonly Edit[]>): ReadonlySet<string> {
  const missing = new Set(edits.keys());
  registerHooks({
    load(url, context, nextLoad) {
      const loaded = nextLoad(url, context);
      const here = edits.get(url);
      if (here === undefined) return loaded;
      missing.delete(url);
      // The format stays what it was, so that Node strips the types of the changed text.
      return { ...loaded, source: appliedAll(here, textOf(loaded.source)) };
    },
  });
  return missing;
}

const textOf = (source: string | ArrayBuffer | NodeJS.TypedArray | undefined): string =>
  typeof source === "string" ? source : new TextDecoder().decode(source);

/** Makes the process fail if an edit was never applied. */
export function requireApplied(missing: ReadonlySet<string>): void {
  process.on("exit", () => {
    if (missing.size === 0) return;
    process.stderr.write(`never loaded, so never broken: ${[...missing].join(", ")}\n`);
    process.exitCode = 3;
  });
}
