/** Types the manual's commands for a deployment, and looks at what wrangler uploads. Needs the npm registry. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import otherTools from "./other-tools/package.json" with { type: "json" };
import { emptyProject, write } from "./project.ts";
import { mockCloudflareApi, type CloudflareApi } from "./teams/cloudflare-api.ts";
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
import { offline, online, shell, warningsIn } from "./teams/user.ts";

const pages = [deployingPage, "examples/worker/README.md", "examples/standalone/README.md"];

let api: CloudflareApi;
beforeEach(async () => {
  api = await mockCloudflareApi();
});
afterEach(async () => api.stop());

describe.each([
  { manager: "npm", typed: (commands: string): string => commands },
  { manager: "pnpm", typed: withPnpm },
])("with $manager", ({ manager, typed }) => {
  const app = join(emptyProject(manager), "my-app");
  const type = async (commands: string): Promise<string> => shell(app, typed(commands), offline(api));
  const read = (path: string): string => readFileSync(join(app, path), "utf8");
  beforeAll(async () => {
    await shell(join(app, ".."), `synod init my-app; cd my-app; ${manager} install`, online);
  });

  it.each(pages)("the dry run of %s builds, and uploads nothing", async (page) => {
    expect(await type(dryRunOf(page))).toContain("Total Upload");
    expect(api.uploads).toEqual([]);
  });

  it("production, staging and a preview each get their own Worker and root token", async () => {
    write(app, {
      "wrangler.jsonc": withEntries(read("wrangler.jsonc"), blockOf(environmentsPage, '"staging"')),
      ".env.preview": "SYNOD_TOKEN=of-the-preview\n",
    });
    expect(warningsIn(await type(dryRunOf(environmentsPage)))).toEqual([]);
    expect(api.uploads).toEqual([]);

    await type(firstDeploymentOf(deployingPage));
    await type(forStaging(firstDeploymentOf(deployingPage)));
    await type(blockOf(environmentsPage, "wrangler preview"));
    expect(read("token")).not.toBe(read(".env.staging-token"));
    expect(api.uploads.map(({ name, secrets }) => [name, secrets["SYNOD_TOKEN"]])).toEqual([
      ["my-app", read("token").trim()],
      ["my-app-staging", read(".env.staging-token").trim()],
      ["my-app/my-branch", "of-the-preview"],
    ]);
  });

  if (manager !== "pnpm") return;

  // The mock has no route for domains, so a deployment that takes one fails.
  it("staging does not take over production's domain", async () => {
    const before = read("wrangler.jsonc");
    const routes = '"routes": [{ "pattern": "synod.invalid", "custom_domain": true }],';
    write(app, { "wrangler.jsonc": withEntries(before, routes) });
    try {
      await type(inlineCodeOf(environmentsPage, "wrangler deploy --env staging"));
      await expect(type("npx wrangler deploy")).rejects.toThrow(/domains/);
    } finally {
      write(app, { "wrangler.jsonc": before });
    }
  });

  it("no script deploys, because it could lose its flags", async () => {
    await expect(type("npm run deploy -- --dry-run --env staging")).rejects.toThrow(/deploy/);
    expect(api.uploads).toEqual([]);
  });

  // This test changes how the app is built, so it comes last.
  it("under Vite, only the manual's build reaches staging", async () => {
    const { vite, "@cloudflare/vite-plugin": plugin } = otherTools.devDependencies;
    await shell(app, `pnpm add --save-dev vite@${vite} @cloudflare/vite-plugin@${plugin}`, online);
    write(app, {
      ...filesOf("docs/guides/frameworks.md", ["vite.config.js"]),
      "package.json": read("package.json").replace('"scripts": {', '$& "build": "vite build",'),
    });

    for (const build of [inlineCodeOf(environmentsPage, "CLOUDFLARE_ENV"), "npm run build"])
      await type(`${build}\nnpx wrangler deploy --env staging`);
    expect(api.uploads.map(({ name }) => name)).toEqual(["my-app-staging", "my-app"]);
  });
});
