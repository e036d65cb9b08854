/** Finds the files of the package that are not built: the manual for users, and the files to which it links. */
import { globSync } from "node:fs";
import { resolve, sep } from "node:path";
import manifest from "../../package.json" with { type: "json" };

/** @returns what `files` of package.json selects outside `dist`, with the files that npm always adds. */
export function manualFiles(): readonly string[] {
  const patterns = manifest.files.filter((one) => one !== "dist" && !one.startsWith("!"));
  const exclude = manifest.files.filter((one) => one.startsWith("!")).map((one) => one.slice(1));
  const found = globSync(["README.md", "LICENSE", ...patterns], {
    cwd: resolve(import.meta.dirname, "../.."),
    exclude,
  });
  return found.map((path) => path.replaceAll(sep, "/")).toSorted();
}
