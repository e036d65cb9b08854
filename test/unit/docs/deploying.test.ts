/** All pages deploy with the same steps, which `npm run suite -- dry-run` runs. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { expect, it } from "vitest";

const root = resolve(import.meta.dirname, "../../..");
const git = (...args: string[]): readonly string[] =>
  execFileSync("git", args, { cwd: root, encoding: "utf8" }).trim().split("\n");

it("each page that logs in uploads the Worker and its token with one command", () => {
  const pages = git("grep", "-l", "^npx wrangler login", "--", "*.md");
  const steps = pages.map(
    (page) => /^npx wrangler login\n[^`]*?^npm run deploy.*\n.*/m.exec(readFileSync(join(root, page), "utf8"))?.[0],
  );
  expect(pages).toContain("docs/operating/deploying.md");
  // A secrets file that stayed would bring back the old token after a change of the token.
  expect([...new Set(steps)]).toEqual([expect.stringMatching(/--secrets-file (\.env\.secrets\.json)\nrm \1$/)]);
});

it("git ignores the files with a root token", () => {
  const files = ["token", ".env.secrets.json", ".env.staging-token"];
  expect(git("check-ignore", ...files)).toEqual(files);
});
