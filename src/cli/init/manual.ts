/** Finds the files of the package that are not built: the manual for users, and the files to which it links. */
import { globSync, readFileSync } from "node:fs";
import { join, sep } from "node:path";

/**
 * @param root the folder of the package, or of a clone.
 * @returns what `files` of its package.json selects outside `dist`, with the files that npm always adds.
 */
export function manualFiles(root: string): readonly string[] {
  const { files } = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as {
    readonly files: readonly string[];
  };
  const patterns = files.filter((one) => one !== "dist" && !one.startsWith("!"));
  const exclude = files.filter((one) => one.startsWith("!")).map((one) => one.slice(1));
  const found = globSync(["README.md", "LICENSE", ...patterns], { cwd: root, exclude });
  return found.map((path) => path.replaceAll(sep, "/")).toSorted();
}
