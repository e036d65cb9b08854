/**
 * The packed package in the set-ups that choose a Worker's export conditions, but run its code in Node. Needs the npm
 * registry. `frameworks.test.ts` has the dev commands of SvelteKit, Nuxt and Next.js.
 */
import { cpSync, readFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { expect, it } from "vitest";
import { emptyProject, installedProject, run, toolEnvironment, write, type Files } from "./project.ts";
import { serving } from "./serving.ts";
import { bundleSuite, controlUrlIn } from "./suite-bundle.ts";

const { tarball } = await installedProject();

/** The apps are folders of this project, and share its packages. */
const project = emptyProject("in-node");
const tools = toolEnvironment();
const env = { ...tools, PATH: [join(project, "node_modules/.bin"), tools["PATH"]].join(delimiter) };
cpSync(join(import.meta.dirname, "in-node"), project, { recursive: true });
await run(project, ["npm", "install", tarball], env);

/** @param files get the library through `library.js`, which imports each of its modules. */
async function createApp(name: string, files: Files): Promise<string> {
  const vars = { CONTROL_URL: await controlUrlIn(project) };
  const app = write(join(project, name), {
    "package.json": readFileSync(join(project, "package.json"), "utf8").replace("devDependencies", "dependencies"),
    "wrangler.jsonc": JSON.stringify({
      name,
      compatibility_date: "2025-11-17",
      compatibility_flags: ["nodejs_compat"],
      vars,
    }),
    "library.js": `export { Synod } from "synod";
      export { Pipeline } from "synod/pipeline";
      export { SynodClock } from "synod/time";
      export { runRestart } from "./suite.js";`,
    ...files,
  });
  await bundleSuite(project, app);
  return app;
}

it("React Router 7 serves its page with cloudflareDevProxy, and builds", async () => {
  const app = await createApp("react-router", {
    "vite.config.js": `import { reactRouter } from "@react-router/dev/vite";
      import { cloudflareDevProxy } from "@react-router/dev/vite/cloudflare";
      export default { plugins: [cloudflareDevProxy(), reactRouter()] };`,
    "app/root.jsx": `import { Outlet } from "react-router";
      export default function Root() { return <html><body><Outlet /></body></html>; }`,
    "app/routes.js": `export default [{ index: true, file: "home.jsx" }];`,
    "app/entry.server.jsx": `import { renderToString } from "react-dom/server";
      import { ServerRouter } from "react-router";
      export default (request, status, headers, context) =>
        new Response(renderToString(<ServerRouter context={context} url={request.url} />), { status, headers });`,
    "app/home.jsx": `import { runRestart } from "../library.js";
      export const loader = async ({ context }) => runRestart(context.cloudflare.env.CONTROL_URL);
      export default function Home({ loaderData }) { return <p>{loaderData}</p>; }`,
  });
  const server = await serving(app, ["react-router", "dev", "--host", "127.0.0.1"], env);
  expect(await server.text("/")).toContain("<p>passed</p>");
  await server.stop();
  await run(app, ["react-router", "build"], env);
});

it("Astro 5 runs the library in its middleware: in its dev command, during its build, and in its Worker", async () => {
  const page = "<p>{Astro.locals.result}</p>";
  const app = await createApp("astro", {
    "astro.config.js": `import cloudflare from "@astrojs/cloudflare";
      export default { output: "server", adapter: cloudflare({ imageService: "passthrough" }), devToolbar: { enabled: false } };`,
    "src/middleware.js": `import { runRestart } from "../library.js";
      export async function onRequest({ locals }, next) {
        locals.result = await runRestart(locals.runtime?.env.CONTROL_URL ?? process.env.CONTROL_URL);
        return next();
      }`,
    "src/pages/index.astro": page,
    "src/pages/about.astro": `---\nexport const prerender = true;\n---\n${page}`,
    "public/.assetsignore": "_worker.js",
  });
  const dev = await serving(app, ["astro", "dev", "--host", "127.0.0.1"], env);
  expect(await dev.text("/")).toContain(">passed</p>");
  await dev.stop();

  await run(app, ["astro", "build"], { ...env, CONTROL_URL: await controlUrlIn(project) });
  expect(readFileSync(join(app, "dist/about/index.html"), "utf8")).toContain("<p>passed</p>");

  const built = ["wrangler", "dev", "dist/_worker.js/index.js", "--assets", "dist"];
  const worker = await serving(app, [...built, "--ip", "127.0.0.1", "--inspector-port", "0"], env);
  expect(await worker.text("/")).toContain("<p>passed</p>");
});
