/** Each commit that a page names is in the history, so that a reader can check it out. A rebase can break that. */
import { spawnSync } from "node:child_process";
import { globSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { expect, it } from "vitest";
import { isMissing } from "../../support/missing.ts";

const root = resolve(import.meta.dirname, "../../..");
const pages = ["*.md", "docs/**/*.md"].flatMap((pattern) => globSync(pattern, { cwd: root }));

const git = (...args: readonly string[]) => spawnSync("git", args, { cwd: root, encoding: "utf8" });

/** Finds a hash after the word "commit", or after a command such as `git show`. */
const commitsIn = (text: string): readonly string[] =>
  Array.from(text.matchAll(/\b(?:commit|git [a-z-]+)\s+`?([0-9a-f]{7,40})\b/gi), ([, hash = ""]) => hash);

const isInHistory = (commit: string): boolean => git("merge-base", "--is-ancestor", commit, "HEAD").status === 0;

function whyHistoryIsMissing(): string | null {
  const { status, stdout } = git("rev-parse", "--is-shallow-repository");
  if (status !== 0) return "the check of commits needs git, and a clone of the repository";
  return stdout.trim() === "true" ? "the check of commits needs the whole history: git fetch --unshallow" : null;
}

it("a commit is found in a note on a run, and in a command of git", () => {
  const text = "It measured commit\n20ddad59. Run `git show 5c9ef1cd:CHANGELOG.md`. Look up `0a000001.addr.synod`.";
  expect(commitsIn(text)).toEqual(["20ddad59", "5c9ef1cd"]);
});

it.skipIf(isMissing(whyHistoryIsMissing()))("each commit that a page names is an ancestor of HEAD", () => {
  const named = pages.flatMap((page) =>
    commitsIn(readFileSync(join(root, page), "utf8")).map((commit) => ({ page, commit })),
  );

  expect(named).not.toEqual([]);
  expect(named.filter(({ commit }) => !isInHistory(commit))).toEqual([]);
});
