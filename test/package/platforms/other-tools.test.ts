/** Runs the files of docs/guides/frameworks.md with the packed package and the real tools. Needs the npm registry. */
import { randomBytes } from "node:crypto";
import { cpSync, readFileSync, rmSync } from "node:fs";
import { basename, delimiter, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, describe, expect, it } from "vitest";
import { Synod } from "../../../src/client/index.ts";
import { freePort } from "../../interop/etcd/servers.ts";
import { blocksOf } from "../../e2e/support/manual-page.ts";
import { servedSynod } from "../../support/served.ts";
import { emptyProject, installedProject, run, tool, toolEnvironment, write, type Files } from "./project.ts";
import { serving } from "./serving.ts";
import { bundleSuite, controlUrlIn } from "./suite-bundle.ts";

const { tarball } = await installedProject();
const server = await servedSynod({ checkPrivate: true });
afterAll(server.stop);
const synod = new Synod(server.url, { timeout: 120 });

/** The apps are folders of this project, and share its packages. */
const project = emptyProject("other-tools");
const tools = toolEnvironment();
const env = {
  ...tools,
  PATH: [join(project, "node_modules/.bin"), tools["PATH"]].join(delimiter),
  SYNOD_URL: server.url,
};
cpSync(join(import.meta.dirname, "other-tools"), project, { recursive: true });
await run(project, ["npm", "install", tarball], env);

/** The blocks of the guide whose first line is a comment with one of these paths. */
const fromGuide = (...paths: readonly string[]): Files =>
  Object.fromEntries(
    paths.map((path) => {
      const block = blocksOf("docs/guides/frameworks.md").find(({ text }) => text.split(/\s/)[1] === path);
      if (block === undefined) throw new Error(`the guide has no file ${path}`);
      return [path, block.text];
    }),
  );

it("npm ci works on another machine after the documented installation", async () => {
  const [clone, first, second] = [emptyProject("clone"), emptyProject("first"), emptyProject("second")];
  cpSync(tarball, join(clone, basename(tarball)));
  const steps = blocksOf("docs/guides/getting-started.md").find(({ text }) => text.includes("npm install"))?.text;
  await run(first, ["sh", "-ec", String(steps).replaceAll("/path/to/clone", clone)], env);
  cpSync(first, second, { recursive: true, filter: (path) => basename(path) !== "node_modules" });
  for (const folder of [clone, first]) rmSync(folder, { recursive: true });
  await run(second, ["npm", "ci", "--offline", "--cache", join(second, "cache")], env);
  expect(await run(second, ["node", "--print", 'typeof require("synod").Synod'], env)).toBe("function\n");
});

it("Jest requires the library without configuration", async () => {
  const app = write(join(project, "jest"), {
    "package.json": "{}",
    "app.test.js": `
      const { json, Synod, SynodError } = require("synod");
      require("synod/pipeline");
      require("synod/time");
      test("keys, locks, jobs and errors", async () => {
        const synod = new Synod(process.env.SYNOD_URL, { timeout: 120 });
        for (const value of [Buffer.from("[1]"), new TextEncoder().encode("[1]"), json([1])]) {
          await synod.put("jest", value);
          expect((await synod.get("jest")).json()).toStrictEqual([1]);
        }
        const lock = await synod.lock("jest", { ttl: 120 });
        await expect(synod.lock("jest")).rejects.toThrow(SynodError);
        await lock.enqueue("jest", structuredClone({ a: 1 }));
        await lock.release();
      }, 120_000);
      test("synod/testing", async () => {
        const own = await require("synod/testing").startSynod();
        try {
          await own.synod.put("a", "1", { ttl: 3600 });
          await expect(own.synod.put("a", "2", { if: "absent" })).rejects.toThrow(SynodError);
          await own.advance(7200);
          expect(await own.synod.get("a")).toBeNull();
        } finally {
          await own.stop();
        }
      }, 120_000);`,
  });
  expect(JSON.parse(await run(app, ["jest", "--json"], env))).toMatchObject({ numPassedTests: 2 });
});

describe("Next.js", () => {
  const start = ["next", "start", "--hostname", "127.0.0.1"];
  /** By default, a build asks the npm registry for updates. */
  const configWith = (settings: object): string =>
    `export default ${JSON.stringify({ ...settings, experimental: { agentUpgrade: false } })};`;
  const files: Files = {
    "next.config.js": configWith({}),
    ...fromGuide("app/synod.ts", "app/page.tsx", "app/jobs/route.ts"),
    "app/layout.js": `import { Suspense } from "react";
      export default ({ children }) => <html><body><Suspense>{children}</Suspense></body></html>;`,
  };
  const page = String(files["app/page.tsx"]);

  async function expectFresh(text: (path: string) => Promise<string>): Promise<void> {
    for (const value of ["first", "second"]) {
      await synod.put("flag", value);
      expect(await text("/")).toContain(`<p>${value}</p>`);
    }
  }

  it("builds without Synod and secret, shows fresh values, and runs a pushed job", async () => {
    const app = write(join(project, "next"), {
      ...files,
      "app/shares/route.js": `import { synod } from "../synod";
        export const GET = () => Response.json(synod[Symbol.for("synod.transport")].shares);`,
    });
    await run(app, ["next", "build"], { ...env, SYNOD_URL: `http://127.0.0.1:${await freePort()}` });
    const secret = `whsec_${randomBytes(32).toString("base64")}`;
    const { url, text } = await serving(app, start, { ...env, PUSH_SECRET: secret });
    await expectFresh(text);
    await synod.queue("welcome").update({ push: { url: `${url}/jobs`, secret, strict: true } });
    const { id } = await synod.enqueue("welcome", { userId: "user-17" });
    await expect.poll(async () => synod.job(id)).toMatchObject({ result: "welcomed user-17" });
    expect(await text("/shares")).toBe("false");
  });

  it("gives a static page the current value in each build", async () => {
    const settings = 'export const dynamic = "force-static";\nexport const revalidate = 60;';
    const app = write(join(project, "next-static"), { ...files, "app/page.tsx": page + settings });
    await expectFresh(async () => {
      await run(app, ["next", "build"], env);
      return readFileSync(join(app, ".next/server/app/index.html"), "utf8");
    });
  });

  it("shows fresh values with cacheComponents", async () => {
    const app = write(join(project, "next-components"), {
      ...files,
      "next.config.js": configWith({ cacheComponents: true }),
      "app/page.tsx": `import { connection } from "next/server";\n${page.replace("const flag", "await connection(); $&")}`,
    });
    await run(app, ["next", "build"], env);
    await expectFresh((await serving(app, start, env)).text);
  });
});

it("Vite runs the starter and a Workflow, restarts on its data without a warning, and builds", async () => {
  const app = join(project, "vite");
  await run(project, ["synod", "init", app], env);
  const read = (path: string): string => readFileSync(join(app, path), "utf8");
  const workflows = [{ name: "invoice", binding: "INVOICE", class_name: "Invoice" }];
  write(app, {
    ...fromGuide("vite.config.js", ".dev.vars", "src/invoice.js"),
    "wrangler.jsonc": read("wrangler.jsonc").replace("{", `{ "workflows": ${JSON.stringify(workflows)},`),
    "src/index.ts": `${read("src/index.ts")}
      export { Invoice } from "./invoice.js";
      app.post("/invoices", async (c) => c.text((await c.env.INVOICE.create()).id));
      app.get("/invoices/:id", async (c) => c.json(await (await c.env.INVOICE.get(c.req.param("id"))).status()));`,
  });
  const vite = async (mode: string) => serving(app, ["vite", mode, "--host", "127.0.0.1"], env);
  const clientOf = ({ url }: { readonly url: string }): Synod => new Synod(`${url}/synod`, { timeout: 120 });

  const first = await vite("dev");
  const ids = await Promise.all([1, 2].map(async () => first.text("/invoices", "POST")));
  for (const id of ids) await expect.poll(async () => first.text(`/invoices/${id}`)).toContain('"complete"');
  expect((await clientOf(first).get("last-invoice"))?.json()).toBe(2);
  const { id } = await clientOf(first).enqueue("mail", { userId: "ada" }, { delay: 3 });
  await first.stop();

  // The job's alarm is due when Vite starts.
  await sleep(3_000);
  const second = await vite("dev");
  await expect.poll(async () => clientOf(second).job(id)).toMatchObject({ result: "sent to ada" });
  await second.stop();
  expect(second.log()).not.toContain("No job will reach");

  await run(app, ["vite", "build"], env);
  expect(await (await vite("preview")).text("/tickets", "POST")).toBe('{"ticket":1}');
});

it.each([
  ["the flag nodejs_compat", { compatibility_date: "2025-11-17", compatibility_flags: ["nodejs_compat"] }, /^passed$/],
  ["a current compatibility date", { compatibility_date: "2026-11-17" }, /^passed$/],
  ["no Node.js compatibility", { compatibility_date: "2025-11-17" }, /Set the compatibility flag nodejs_compat/],
])("Vite builds a Worker that calls a separate Synod, with %s", async (title, settings, result) => {
  const app = write(join(project, title.replaceAll(" ", "-")), {
    ...fromGuide("vite.config.js"),
    "package.json": '{ "type": "module" }',
    "wrangler.jsonc": JSON.stringify({ name: "app", main: "index.js", ...settings }),
    // The library is loaded only by the first request, as a framework loads a route.
    "index.js": `export default {
      fetch: async () => new Response(await (await import("./suite.js")).runRestart("${await controlUrlIn(project)}")),
    };`,
  });
  await bundleSuite(project, app);
  await run(app, ["vite", "build"], env);
  expect(await (await serving(app, ["vite", "preview", "--host", "127.0.0.1"], env)).text("/")).toMatch(result);
});

it("pnpm installs the starter, whose tests and types pass", async () => {
  const app = join(emptyProject("pnpm"), "app");
  await run(project, ["synod", "init", app], env);
  await run(app, ["pnpm", "install"], env);
  expect(await run(app, ["pnpm", "test"], env)).toContain("passed");
  await run(app, ["pnpm", "typecheck"], env);
});

it.each([
  ["Bun", [tool("bun/bin/bun.exe"), "--no-install"]],
  ["Deno", [tool("deno/deno"), "run", "--allow-net=127.0.0.1", "--allow-env=SYNOD_URL"]],
])("%s runs the guide's program", async (name, runtime) => {
  await run(write(project, fromGuide("src/visit.ts")), [...runtime, "src/visit.ts"], env);
  expect((await synod.get("visitor"))?.text()).toContain(name);
});
