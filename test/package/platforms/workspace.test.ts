/**
 * Follows the manual in a pnpm workspace with an app, a separate Synod and a shared package: installs, tests and deploys
 * them. Needs the npm registry.
 */
import { cpSync, globSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { afterAll, expect, it } from "vitest";
import manifest from "../../../package.json" with { type: "json" };
import { emptyProject, write } from "./project.ts";
import { mockCloudflareApi } from "./teams/cloudflare-api.ts";
import {
  blockOf,
  deployingPage,
  dryRunOf,
  environmentsPage,
  filesOf,
  firstDeploymentOf,
  forStaging,
  inlineCodeOf,
  withEntries,
  withPnpm,
} from "./teams/pages.ts";
import { offline, online, requestedPackages, shell, warningsIn } from "./teams/user.ts";

const toolsPage = "docs/guides/frameworks.md";
const testingPage = "docs/guides/testing.md";
const referencePage = "docs/reference/worker-and-settings.md";

const api = await mockCloudflareApi();
afterAll(api.stop);
const type = async (folder: string, commands: string): Promise<string> =>
  shell(folder, withPnpm(commands), offline(api));

const { typescript, wrangler, vitest, "@cloudflare/vitest-plugin": plugin } = manifest.devDependencies;
const compilerOptions = { target: "es2024", module: "preserve", lib: ["es2024"], strict: true, skipLibCheck: true };
const appConfig = '{ "name": "my-app", "main": "src/index.ts", "compatibility_date": "2026-11-17",\n}';

/** The team's workspace before it gets Synod. */
const first = write(emptyProject("first"), {
  ...filesOf(toolsPage, ["pnpm-workspace.yaml"]),
  "packages/shared/package.json": JSON.stringify({ name: "shared", type: "module", exports: "./index.ts" }),
  "packages/shared/index.ts": `import type { Synod } from "synod";
    export const chooseLunch = async (synod: Synod) => (await synod.decide("lunch", "soup")).value;`,
  "apps/my-app/package.json": JSON.stringify({
    name: "my-app",
    type: "module",
    dependencies: { shared: "workspace:*" },
    devDependencies: { typescript, wrangler },
  }),
  "apps/my-app/tsconfig.json": JSON.stringify({ compilerOptions: { ...compilerOptions, noEmit: true } }),
  "apps/my-app/wrangler.jsonc": withEntries(appConfig, blockOf(environmentsPage, "// The app's")),
  "apps/my-app/.dev.vars": inlineCodeOf(testingPage, "SYNOD_TOKEN="),
});
await shell(first, "pnpm install", online);
await shell(first, blockOf(toolsPage, "synod init apps/"), online);

/** These follow the guide's test in its file. */
const furtherTests = `import { advance } from "synod/testing/worker";
  it.each(["soup", "salad"])("begins without decisions, so %s wins", async (dish) => {
    expect(await synod.decide("lunch", dish)).toMatchObject({ value: dish, yours: true });
    expect(await synod.decide("lunch", "cake")).toMatchObject({ value: dish, yours: false });
  });
  it("runs a delayed job on the next day", async () => {
    const { id } = await synod.enqueue("mail", { userId: "ada" }, { delay: 24 * 3600 });
    await advance(23 * 3600);
    expect(await synod.job(id)).toMatchObject({ state: "waiting" });
    await advance(3600);
    expect(await synod.job(id)).toMatchObject({ state: "done", result: "sent to ada" });
  });`;

const testFiles = ["vitest.config.ts", "test/worker.ts", "test/wrangler.jsonc"];
write(join(first, "apps/my-app"), {
  ...filesOf(testingPage, testFiles),
  "test/app.test.ts": blockOf(testingPage, "// test/app.test.ts") + furtherTests,
  "src/index.ts": blockOf(referencePage, 'from "synod/jobs"'),
  "test/shared.test.ts": `import { env } from "cloudflare:workers";
    import { chooseLunch } from "shared";
    import { Synod } from "synod";
    import { expect, it } from "vitest";
    it("the shared package takes the app's client", async () =>
      expect(await chooseLunch(new Synod(env.SYNOD, { token: env.SYNOD_TOKEN, namespace: "shared" }))).toBe("soup"));`,
});
// The manual installs the newest versions, but this check must depend only on the files.
const installTestTools = blockOf(testingPage, "--save-dev vitest")
  .replace(" vitest", `$&@${vitest}`)
  .replace("vitest-plugin", `$&@${plugin}`);
await shell(join(first, "apps/my-app"), withPnpm(installTestTools), online);

/** A colleague's checkout. All tests run in it. */
const workspace = emptyProject("checkout");
cpSync(first, workspace, { recursive: true, filter: (path) => basename(path) !== "node_modules" });
await shell(workspace, "pnpm install --frozen-lockfile", online);
const [app, synod] = [join(workspace, "apps/my-app"), join(workspace, "apps/my-synod")];

it("has one lockfile and one tarball, and has not asked the registry for synod", () => {
  const found = globSync("{.,apps/*,packages/*}/{*lock*,vendor/*}", { cwd: first });
  expect(found.toSorted()).toEqual([`apps/my-synod/vendor/synod-${manifest.version}.tgz`, "pnpm-lock.yaml"]);
  expect(requestedPackages).toContain("wrangler");
  expect(requestedPackages).not.toContain("synod");
});

it("the filter finds Synod's project, whose tests and types pass", async () => {
  expect(await type(workspace, inlineCodeOf(toolsPage, "pnpm --filter"))).toMatch(/Tests +2 passed/);
  await type(synod, "npm run typecheck");
});

it("the app passes the guide's tests, and its types fit those of the shared package", async () => {
  expect(await type(app, "npx vitest run")).toMatch(/Tests +5 passed/);
  await type(app, `${inlineCodeOf(testingPage, "wrangler types")}\nnpx tsc`);
});

it("no dry run uploads, and staging and previews are bound only to staging", async () => {
  const config = readFileSync(join(synod, "wrangler.jsonc"), "utf8");
  const entries = blockOf(environmentsPage, "// Synod's wrangler");
  const configureSynod = (text: string): string => write(synod, { "wrangler.jsonc": withEntries(config, text) });
  configureSynod(entries);
  for (const folder of [app, synod]) {
    await type(folder, dryRunOf(deployingPage));
    expect(warningsIn(await type(folder, dryRunOf(environmentsPage)))).toEqual([]);
  }
  expect(api.uploads).toEqual([]);

  const putSecret = inlineCodeOf(referencePage, "wrangler secret put");
  const deploy = inlineCodeOf(referencePage, "npx wrangler deploy");
  for (const inEnvironment of [forStaging, (commands: string): string => commands]) {
    configureSynod(entries.replaceAll(/^ *"services".*\n/gm, ""));
    await type(synod, inEnvironment(firstDeploymentOf(deployingPage)));
    await type(app, inEnvironment(`echo of-the-app | ${putSecret}\n${deploy}`));
    configureSynod(entries);
    await type(synod, inEnvironment(deploy));
  }
  await type(write(app, { ".env.preview": "SYNOD_TOKEN=of-staging\n" }), blockOf(environmentsPage, "wrangler preview"));

  const bindings = api.uploads.flatMap(({ name, services }) => Object.values(services).map((to) => `${name} to ${to}`));
  expect(bindings).toEqual([
    "my-app-staging to my-synod-staging",
    "my-synod-staging to my-app-staging",
    "my-app to my-synod",
    "my-synod to my-app",
    "my-app/my-branch to my-synod-staging",
  ]);
});
