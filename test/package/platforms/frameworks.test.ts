/** Follows docs/guides/frameworks.md with the packed package and the real frameworks. Needs the npm registry and Chromium. */
import { randomBytes } from "node:crypto";
import { cpSync, existsSync, globSync, mkdtempSync, readFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { freePort } from "../../interop/etcd/servers.ts";
import { blockWith, codeInRow, guide, setupWith, tokenCommand } from "./frameworks/guide.ts";
import { frameworks, type Framework } from "./frameworks/list.ts";
import { expectLunchPage } from "./frameworks/lunch-page.ts";
import { emptyProject, installedProject, run, toolEnvironment, write } from "./project.ts";
import { serving, type Server } from "./serving.ts";
import { bundleSuite, controlUrlIn } from "./suite-bundle.ts";

const { project: clone } = await installedProject();
const synodProject = join(clone, "../my-synod");
const tools = toolEnvironment();
const online = {
  ...tools,
  PATH: [join(clone, "node_modules/.bin"), tools["PATH"]].join(delimiter),
  CLOUDFLARE_DEV_REGISTRY_PATH: emptyProject("dev-registry"),
};
/** `next dev` has no switch for its check for updates. A proxy that does not exist stops such requests. */
const offline = {
  ...online,
  NODE_USE_ENV_PROXY: "1",
  HTTPS_PROXY: `http://127.0.0.1:${await freePort()}`,
  NO_PROXY: "127.0.0.1,localhost",
};
/** The binding finds no Worker, so a build fails if it renders the page. */
const withoutSynod = { ...offline, CLOUDFLARE_DEV_REGISTRY_PATH: emptyProject("empty-registry") };

async function shell(cwd: string, script: string, env: NodeJS.ProcessEnv = offline): Promise<string> {
  return run(cwd, ["sh", "-ec", script], env);
}

await shell(clone, setupWith("synod init"), online);

const wranglerDev = ["npx", "--no", "--", "wrangler", "dev"];
const onLoopback = ["--ip", "127.0.0.1", "--inspector-port", "0"];

/** Starts the guide's Synod without data. @param command is run in Synod's project. */
async function startSynod(...command: readonly string[]): Promise<Server> {
  const data = mkdtempSync(join(synodProject, "data-"));
  return serving(synodProject, [...command, ...onLoopback, "--persist-to", data], offline);
}

/** Runs the guide's call of curl. Synod's project accepts only the host name `localhost` without a token. */
async function registerKitchen({ url }: Server, rootToken?: string): Promise<void> {
  const command = blockWith("/services/kitchen")
    .trim()
    .replace(":8787", `:${new URL(url).port}`);
  const authorization = rootToken === undefined ? "" : `--oauth2-bearer ${rootToken}`;
  await shell(clone, `${command} --ipv4 --fail --retry 5 ${authorization}`);
}

/** @returns the app's configuration with the guide's binding, or the guide's whole file if the app has none. */
function configWithBinding(path: string): string {
  const given = blockWith('"services"');
  const services = given.split("\n").filter((line) => line.includes('"services"'));
  return existsSync(path) ? readFileSync(path, "utf8").replace("{", `{${services.join("")}`) : given;
}

/** Copies the framework's app beside Synod's project, and connects the two as the guide says. */
async function createApp({ folder, files }: Framework): Promise<string> {
  const app = emptyProject(folder);
  cpSync(join(import.meta.dirname, "apps", folder), app, { recursive: true });
  write(app, { ...files, "wrangler.jsonc": configWithBinding(join(app, "wrangler.jsonc")) });
  await shell(app, setupWith(".dev.vars"), online);
  return app;
}

async function startDev(app: string, { hostFlag }: Framework): Promise<Server> {
  const server = await serving(app, ["npm", "run", "dev", "--", hostFlag, "127.0.0.1"], offline);
  // Nuxt answers with this status while it starts.
  await expect.poll(async () => (await fetch(server.url)).status).not.toBe(503);
  return server;
}

async function expectQuotedError(server: Server, path: string, error: string): Promise<void> {
  expect(guide).toContain(`\`${error}\``);
  await expect.poll(async () => (await server.text(path)) + server.log()).toContain(error);
}

describe.each(frameworks)("$folder", (framework) => {
  const source = join(import.meta.dirname, "apps", framework.folder);
  let app = "";
  beforeAll(async () => {
    app = await createApp(framework);
  });

  it("has the versions that the apps' README names, and the code of the guide's table", () => {
    const readme = readFileSync(join(source, "../README.md"), "utf8");
    const { devDependencies } = JSON.parse(readFileSync(join(source, "package.json"), "utf8")) as {
      readonly devDependencies: Readonly<Record<string, string>>;
    };
    for (const name of [...framework.packages, "wrangler"]) {
      expect(readme).toContain(`\`${name}\` ${devDependencies[name]}`);
    }

    const own = globSync("**/*.{ts,tsx,astro}", { cwd: source }).map((path) =>
      readFileSync(join(source, path), "utf8"),
    );
    const code = [...own, ...Object.values(framework.files)].join("\n");
    expect(codeInRow(framework.name)).not.toEqual([]);
    for (const piece of codeInRow(framework.name)) expect(code).toContain(piece);
  });

  it("compiles in strict mode", async () => {
    await shell(app, "npm run check");
  });

  it("serves the page in its dev command", async () => {
    await registerKitchen(await startSynod("npm", "run", "dev", "--"));
    await expectLunchPage((await startDev(app, framework)).url);
  });

  it("serves the page from its built Worker, and keeps the API token on the server", async () => {
    const rootToken = randomBytes(32).toString("hex");
    const synod = await startSynod(...wranglerDev, "--var", `SYNOD_TOKEN:${rootToken}`);
    const token = (
      await shell(clone, tokenCommand, { ...offline, SYNOD_URL: synod.url, SYNOD_TOKEN: rootToken })
    ).trim();
    write(app, { ".dev.vars": `SYNOD_TOKEN=${token}\n` });

    expect(guide).toContain(framework.build);
    const dryRun = blockWith("--dry-run").replace("npm run build", framework.build);
    expect(await shell(app, dryRun, withoutSynod)).toContain("env.SYNOD (my-synod)");

    await registerKitchen(synod, rootToken);
    const { url } = await serving(app, [...wranglerDev, ...onLoopback], offline);
    expect(await expectLunchPage(url)).not.toContain(token);
  });

  it("keeps a decision and a lock through a restart of Synod, in its dev command", async () => {
    await startSynod("npm", "run", "dev", "--");
    await bundleSuite(app, join(app, "server"));
    write(app, { ...framework.restartRoute(`runRestart("${await controlUrlIn(synodProject)}")`), ".dev.vars": "" });
    expect(await (await startDev(app, framework)).text("/restart")).toBe("passed");
  });

  // The error comes from Cloudflare's tools, and takes 15 s. So one framework is enough.
  if (framework.folder === "react-router") {
    it("gives the guide's error while Synod is not running", async () => {
      await expectQuotedError(await startDev(app, framework), "/", "not found. Make sure it is running locally.");
    });
  }

  const { embedding } = framework;
  if (embedding !== undefined) {
    // This test breaks the app, so it comes last.
    it("gives the guide's error if a route imports synod/worker", async () => {
      await startSynod("npm", "run", "dev", "--");
      write(app, { ...embedding.files, ".dev.vars": "" });
      await expectQuotedError(await startDev(app, framework), "/embedded", embedding.error);
    });
  }
});
