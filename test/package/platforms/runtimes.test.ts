/** The installed client passes `suite/` in each runtime. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { startSingle } from "../../../src/launcher/single.ts";
import { servedSynod } from "../../support/served.ts";
import { browse } from "./browser.ts";
import { installedProject, run, tool } from "./project.ts";
import { bundleSuite, controlUrlIn } from "./suite-bundle.ts";

const { project } = await installedProject();
await bundleSuite(project);

/** Browsers and Workers do not say why a connection failed. */
const withoutCauses = ["a wrong port"];

/** @returns an expression that runs the suite against a new fault control server. */
async function suiteCall(omitted: readonly string[] = []): Promise<string> {
  return `runSuite(...${JSON.stringify([await controlUrlIn(project), omitted])})`;
}

function expectPassed(results: unknown): void {
  const all = Object.entries(results as Readonly<Record<string, string>>);
  expect(all.filter(([, result]) => result !== "passed")).toEqual([]);
  expect(all.length).toBeGreaterThan(20);
}

it.each([
  ["Node", [process.execPath]],
  ["Deno", [tool("deno/deno"), "run", "--allow-net=127.0.0.1"]],
  ["Bun", [tool("bun/bin/bun.exe"), "--no-install"]],
])("%s passes the suite, and the process ends by itself", async (_, runtime) => {
  const program = `import { runSuite } from "./suite.js"; console.log(JSON.stringify(await ${await suiteCall()}));`;
  writeFileSync(join(project, "main.js"), program);
  const offline = { DENO_NO_UPDATE_CHECK: "1", DO_NOT_TRACK: "1" };
  expectPassed(JSON.parse(await run(project, [...runtime, "main.js"], offline)));
});

it("[G66] Bun keeps a lock beside more watches than it has requests, and names the cause", async () => {
  const synod = await servedSynod();
  onTestFinished(synod.stop);
  const program = `
    import { Synod } from "synod";
    const warnings = [];
    console.warn = (text) => warnings.push(text);
    const synod = new Synod(${JSON.stringify(synod.url)}, { timeout: 60 });
    const lock = await synod.lock("a", { ttl: 15 });
    const changes = Array.from({ length: 300 }, (_, at) => synod.watch({ key: "k" + at }).next().catch(() => {}));
    // The program's own requests take the rest.
    const silent = Bun.serve({ hostname: "127.0.0.1", port: 0, idleTimeout: 0, fetch: () => new Promise(() => {}) });
    const own = new AbortController();
    await Bun.sleep(2_000);
    for (let count = 0; count < 8; count += 1) fetch(silent.url, own).catch(() => {});
    await Bun.sleep(20_000);
    own.abort();
    silent.stop(true);
    await lock.put("k0", "");
    const other = await synod.lock("b", { wait: 10 });
    console.log(JSON.stringify([(await changes[0]).value.key, await lock.release(), await other.release(), warnings[0]]));
    synod.close();`;
  writeFileSync(join(project, "crowded.js"), program);
  const output = await run(project, [tool("bun/bin/bun.exe"), "--no-install", "crowded.js"], { DO_NOT_TRACK: "1" });
  expect(JSON.parse(output)).toEqual(["k0", true, true, expect.stringContaining("BUN_CONFIG_MAX_HTTP_REQUESTS")]);
});

it("Workers pass the suite, and one client in module scope serves concurrent requests", async () => {
  const synod = await servedSynod();
  onTestFinished(synod.stop);
  const entry = join(project, "worker.js");
  const program = `
    import { Synod } from "synod";
    import { runSuite } from "./suite.js";
    export * from "synod/worker";
    const shared = new Synod(${JSON.stringify(synod.url)});
    async function write() {
      await using lock = await shared.lock("a", { wait: 60 });
      return (await lock.put("a", "")).version;
    }
    const routes = { "/write": write, "/suite": () => ${await suiteCall(withoutCauses)} };
    export default { fetch: async ({ url }) => Response.json((await routes[new URL(url).pathname]?.()) ?? null) };`;
  writeFileSync(entry, program);
  const worker = await startSingle({ entry, dataDir: join(project, "worker"), port: 0, checkPrivate: true });
  onTestFinished(worker.stop);
  const ask = async (path: string): Promise<unknown> => (await fetch(`${worker.url}${path}`)).json();
  expect(new Set(await Promise.all(["/write", "/write", "/write"].map(ask)))).toEqual(new Set([1, 2, 3]));
  expectPassed(await ask("/suite"));
});

it("Chromium passes the suite from another origin", async () => {
  const imports = {
    synod: "/node_modules/synod/dist/index.js",
    "synod/pipeline": "/node_modules/synod/dist/pipeline.js",
  };
  writeFileSync(join(project, "suite.html"), `<script type="importmap">${JSON.stringify({ imports })}</script>`);
  const { page, origin } = await browse(project);
  await page.goto(`${origin}/suite.html`);
  expectPassed(await page.evaluate(`import("/suite.js").then(({ runSuite }) => ${await suiteCall(withoutCauses)})`));
});
