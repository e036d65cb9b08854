/** Which files `npm test` runs. `test/README.md` explains the folders. Called by `scripts/test.ts`. */

/** The folders of `npm test` without arguments: those that mostly wait, and those that compute. */
export const quickHalves: readonly (readonly string[])[] = [["test/runtime/", "test/repo/"], ["test/unit/"]];

/** @param args those of `npm test`. With `--slow`, only slow files run. A path that has `.slow` also runs its file. */
export function vitestArguments(args: readonly string[]): readonly string[] {
  if (args.includes("--slow")) return [...args.filter((one) => one !== "--slow"), "--exclude=**/!(*.slow).test.ts"];
  if (args.some((one) => one.includes(".slow"))) return args;
  return [...args, "--exclude=**/*.slow.test.ts"];
}
