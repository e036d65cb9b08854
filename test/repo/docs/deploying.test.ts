/** All pages deploy with the same steps, which `npm run suite -- teams` runs against a mock of Cloudflare's API. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { expect, it } from "vitest";

const root = resolve(import.meta.dirname, "../../..");
const git = (...args: string[]): readonly string[] =>
  execFileSync("git", args, { cwd: root, encoding: "utf8" }).trim().split("\n");

it("each staging environment of the guide empties the routes that it would inherit", () => {
  const page = readFileSync(join(root, "docs/guides/worker.md"), "utf8");
  const firstEntries = [...page.matchAll(/"staging": \{\s*("\w+": \[\]|.*)/g)].map(([, entry]) => entry);
  expect(firstEntries).toEqual(Array.from({ length: 3 }, () => '"routes": []'));
});

it("each staging environment with a Synod empties the crons, whose backups would fail without a bucket", () => {
  const page = readFileSync(join(root, "docs/guides/worker.md"), "utf8");
  const crons = [...page.matchAll(/"staging": \{[^`]*/g)].map(([entries]) =>
    entries.includes('"triggers": { "crons": [] }'),
  );
  // The third is an app without Synod, which keeps its own crons.
  expect(crons).toEqual([true, true, false]);
});

it("each page that logs in uploads the Worker and its token with one command", () => {
  const pages = git("grep", "-l", "^npx wrangler login", "--", "*.md");
  const steps = pages.map(
    (page) =>
      /^npx wrangler login\n[^`]*?^npx wrangler deploy.*\n.*/m.exec(readFileSync(join(root, page), "utf8"))?.[0],
  );
  expect(pages).toContain("docs/operating/deploying.md");
  // A secrets file that stayed would bring back the old token after a change of the token.
  expect([...new Set(steps)]).toEqual([expect.stringMatching(/--secrets-file (\.env\.secrets\.json)\nrm \1$/)]);
});

it("each page has the same dry run", () => {
  const dryRuns = git("grep", "-h", "^np.* --dry-run$", "--", "*.md");
  expect(new Set(dryRuns)).toEqual(
    new Set(["npx wrangler deploy --dry-run", "npx wrangler deploy --env staging --dry-run"]),
  );
});

// pnpm passes on a `--`, after which wrangler ignores all flags. Without the `--`, npm keeps the flags for itself.
it("nothing that users read deploys with a script, or passes a flag to a script that runs wrangler", () => {
  const forUsers = [
    "*.md",
    ":!CHANGELOG.md",
    ":!docs/operating/upgrading.md",
    "examples",
    "src",
    "workers",
    "console",
    "scripts/package",
  ];
  const uses = git("grep", "-E", "(npm|yarn|bun) (run )?(deploy|dev)", "--", ...forUsers);
  expect(uses).toContainEqual(expect.stringContaining("docs/guides/worker.md"));
  expect(uses.filter((line) => /(npm|yarn|bun) (run )?(deploy|dev +-)/.test(line))).toEqual([]);
});

it("git ignores the files with a root token", () => {
  const files = ["token", ".env.secrets.json", ".env.staging-token", ".env.preview"];
  expect(git("check-ignore", ...files)).toEqual(files);
});
