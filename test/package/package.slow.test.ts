/**
 * The package as its users get it: packed, and installed into an empty folder, with nothing of this repository around. The
 * examples run there.
 */
import { execFile, spawn, spawnSync, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { extname, join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { build } from "esbuild";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { pack, type Packed } from "../../scripts/package/pack.ts";
import { compatibilityDate } from "../../src/launcher/bundle.ts";
import { writeConfig } from "../../src/launcher/config.ts";
import { openDataDirectory } from "../../src/launcher/data-directory.ts";
import { RuntimeProcess } from "../../src/launcher/process.ts";
import { Synod } from "../../src/client/index.ts";
import { programUsing, readCommands } from "../releases/recorded/commands.ts";
import { EtcdCalls } from "../support/etcd-calls.ts";
import { startBridge } from "../support/etcd-bridge.ts";
import { served } from "../support/served.ts";
import { failingScript, failingWorker } from "./package-errors.ts";
import { commentExamplesIn } from "../e2e/support/manual-page.ts";
import { hasProgram } from "../support/missing.ts";
import { tapOption } from "../support/runtime-warnings/collector.ts";

const token = "the-root-token-of-this-test";
const root = resolve(import.meta.dirname, "../..");
const directory = mkdtempSync(join(tmpdir(), "synod-package-"));
const project = join(directory, "project");
const installed = join(project, "node_modules/synod");

let packed: Packed;

function run(command: string, ...args: readonly string[]): string {
  const { stdout, stderr, status } = spawnSync(command, args, { cwd: project, encoding: "utf8" });
  if (status !== 0) throw new Error(`${command} ${args.join(" ")} ended with ${status}:\n${stdout}${stderr}`);
  return stdout;
}

beforeAll(async () => {
  packed = await pack(directory);
  mkdirSync(project);
  writeFileSync(join(project, "package.json"), '{ "type": "module" }');
  run("npm", "install", packed.tarball, "--offline", "--no-audit");
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));

/**
 * About twice the package's size. The limit is no budget for features: it finds a mistake of the build, such as a
 * bundled wrangler or a file of test data.
 */
const largestSize = 5_000_000;

describe("the package", () => {
  it("is small, and contains no source", () => {
    const paths = packed.files.map(({ path }) => path);
    expect(paths.filter((path) => path.startsWith("dist/")).length).toBeLessThan(40);
    expect(packed.size).toBeLessThan(largestSize);
    expect(paths.filter((path) => /^(?!examples\/).*(?<!\.d)\.ts$/.test(path))).toEqual([]);
    expect(paths).toEqual(expect.arrayContaining(["LICENSE", "README.md", "dist/LICENCES.txt"]));
    expect(readFileSync(join(installed, "dist/LICENCES.txt"), "utf8")).toMatch(/^preact$/m);
  });

  it("has no long line, which the trace of an error would print", () => {
    for (const { path } of packed.files.filter((file) => file.path.endsWith(".js"))) {
      const lines = readFileSync(join(installed, path), "utf8").split("\n");
      expect(
        lines.filter((line) => line.length > 500),
        path,
      ).toEqual([]);
    }
  });

  it("leaves the server out of an app that imports synod/jobs", async () => {
    const stdin = { contents: 'export { jobs } from "synod/jobs";', resolveDir: project };
    const { outputFiles } = await build({
      stdin,
      bundle: true,
      write: false,
      format: "esm",
      external: ["cloudflare:*"],
    });
    // The server has more than 4 MB.
    expect(outputFiles[0]?.contents.length).toBeLessThan(600_000);
  });

  it("installs nothing else", () => {
    const names = readdirSync(join(project, "node_modules")).filter((name) => !name.startsWith("."));
    expect(names).toEqual(["synod"]);
  });

  it("has a client that needs no platform's modules", () => {
    // The client works without a module that it looks up in this way, and bundlers ignore the call.
    const code = readFileSync(join(installed, "dist/index.js"), "utf8").replaceAll('.getBuiltinModule?.("', "");
    const imports = code.match(/\bimport\b|"(node|cloudflare):/g);
    expect(imports).toBeNull();
    expect(run("node", "--eval", 'import("synod").then((synod) => console.log(typeof synod.Synod))')).toBe(
      "function\n",
    );
  });

  it.each([
    ["the same class", "--experimental-require-module", true],
    ["a CommonJS copy", "--no-experimental-require-module", false],
  ])("gives require %s with %s, and both recognise each other's errors", (_, flag, isSame) => {
    const program = `const { SynodError: A } = require("synod"); require("synod/time"); require("synod/pipeline");
      import("synod").then(({ SynodError: B }) => console.log(A === B, new A() instanceof B, new B() instanceof A))`;
    expect(run(process.execPath, flag, "--eval", program)).toBe(`${isSame} true true\n`);
  });

  it("has the command, which bash completes", () => {
    const typed = "COMP_WORDS=(synod kv put a --if ab); COMP_CWORD=5";
    const script = `PATH=node_modules/.bin:$PATH; eval "$(synod complete bash)"; ${typed}; _synod; echo $COMPREPLY`;
    expect(run("bash", "-c", script)).toBe("absent\n");
  });
});

describe("synod start", () => {
  it("runs with the project's runtime, and refuses a second start on the same data", async () => {
    const own = join(directory, "with-runtime");
    mkdirSync(join(own, "node_modules"), { recursive: true });
    symlinkSync(join(root, "node_modules/workerd"), join(own, "node_modules/workerd"));
    const args = [join(installed, "dist/synod.js"), "start", "--port", "0", "--json"];
    const first = spawn(process.execPath, args, { cwd: own, stdio: ["ignore", "pipe", "inherit"] });
    onTestFinished(() => void first.kill("SIGKILL"));
    const { url } = JSON.parse(String(await once(first.stdout, "data"))) as { readonly url: string };
    expect(await new Synod(url).put("a", "1")).toMatchObject({ version: 1 });
    expect(await (await fetch(url, { headers: { accept: "text/html" } })).text()).toContain("?console=");
    const second = spawnSync(process.execPath, args, { cwd: own, encoding: "utf8", timeout: 60_000 });
    expect([second.status, second.stderr]).toEqual([1, expect.stringContaining("another Synod is running")]);
    first.kill("SIGTERM");
    expect(await once(first, "close")).toEqual([0, null]);
  });
});

describe("synod etcd", () => {
  it("serves gRPC from the package, and no other command loads the library", async () => {
    const synod = await served(createServer((_, response) => response.end('{"count":"2"}')));
    onTestFinished(synod.stop);
    const bridge = await startBridge(synod.url, [], [process.execPath, join(installed, "dist/synod.js")]);
    onTestFinished(async () => {
      await bridge.stop();
    });
    const client = new EtcdCalls(bridge.url);
    expect(await client.call("Range").finally(() => client.close())).toEqual({ count: "2" });
    expect(await bridge.stop()).toBe(0);
    expect(readFileSync(join(installed, "dist/synod.js"), "utf8")).not.toContain("grpc-accept-encoding");
    expect(readFileSync(join(installed, "dist/LICENCES.txt"), "utf8")).not.toContain("grpc-js");
  });
});

describe("its types", () => {
  const client = `
    import { json, op, Synod, SynodError } from "synod";
    export async function use(synod: Synod): Promise<number | undefined> {
      const entry = await synod.get("a");
      await synod.put("a", json(1), { if: entry === null ? "absent" : { revision: entry.revision } });
      const [written, read] = await synod.batch([op.put("a", "1"), op.get("b")]);
      if (SynodError.is(written)) throw written;
      const lock = await synod.lock("a", { signal: AbortSignal.timeout(1) });
      await lock.release();
      return SynodError.is(read) ? written.revision : read?.json<number>();
    }
    export const synod = new Synod("http://localhost", { fetch });
    export const other = new Synod({ url: "http://localhost", token: undefined });
    import { serve, type RunningJob } from "synod";
    const served = serve({ mail: (job: RunningJob<string>) => job.data }, { secret: undefined, synod });
    export const respond = async (request: Request): Promise<Response> => served(request);
    // @ts-expect-error
    export const wrong = async (typed: Synod<typeof served>) => typed.enqueue("mail", 1);
  `;
  const worker = `
    export * from "synod/worker";
    export { default } from "synod/worker";
    import type { Context } from "hono";
    import { local } from "synod/worker";
    import type { SynodBindings } from "synod/worker";
    export const inside = (env: SynodBindings, ctx: ExecutionContext): Synod => new Synod(local(env, ctx));
    export const inHono = (c: Context<{ Bindings: { readonly DB: D1Database } }>): Synod =>
      new Synod(local(c.env, c.executionCtx));
    export const bound = (env: { readonly SYNOD: Fetcher }): Synod => new Synod(env.SYNOD);
    import { jobs } from "synod/worker";
    export const Jobs = jobs({
      mail: async (job: RunningJob<string>, env: SynodBindings) => new Synod<typeof Jobs>(job.id).enqueue("other", env),
      other: { attempts: 2, handler: async (job, env) => [job.data, env.SYNOD_TOKEN] },
    });
    const ship = async () => null;
    import { jobs as jobsAlone } from "synod/jobs";
    jobsAlone({ ship }, { synod: (env: { readonly SYNOD: Fetcher }) => ({ binding: env.SYNOD }) });
    const workflows = { order: { steps: { a: { queue: "ship" }, b: { sleep: 1, after: ["a"] } } } } as const;
    jobs({ ship }, { workflows, schedules: { a: { every: 9, run: { workflow: "order", input: 1 } } } });
    jobs({ ship }, { schedules: { a: { cron: "@daily", zone: "UTC", job: { queue: "ship", data: 1 } } } });
    jobs({ ship: async (job, env, synod) => synod.get(job.id) }, { workflows });
    jobs({ ship: async (job) => job.id }, { schedules: { a: { every: 9, job: { queue: "ship" } } } });
    // @ts-expect-error
    jobs({ other: async (job) => job.id }, { workflows });
    jobs({ ship }, {} as import("synod/worker").JobsOptions<SynodBindings>);
    // @ts-expect-error
    jobs({ ship }, { workflows: { order: { steps: { a: { queue: "shipp" } } } } });
    // @ts-expect-error
    jobs({ ship }, { schedules: { a: { every: 9, job: { queue: "shipp" } } } });
    // @ts-expect-error
    jobs({ ship }, { workflows, schedules: { a: { every: 9, run: { workflow: "odrer" } } } });
    export const Explicit = jobs<SynodBindings>({ mail: async (job, env) => [job.data.to, env.SYNOD_TOKEN] });
    // @ts-expect-error
    export const unknown = async (typed: Synod<typeof Jobs>) => typed.enqueue("mial", "a");
  `;
  const more =
    'import { Pipeline } from "synod/pipeline"; import { SynodClock } from "synod/time"; void [Pipeline, SynodClock];';

  beforeAll(() => {
    for (const name of ["@types", "@cloudflare", "undici-types", "hono"]) {
      symlinkSync(join(root, "node_modules", name), join(project, "node_modules", name));
    }
  });

  it.each([
    ["Node", "node16", ["es2022"], ["node"], client],
    ["a bundler for browsers", "bundler", ["es2022", "dom"], [], client + more],
    ["Workers alone", "bundler", ["es2022"], ["@cloudflare/workers-types"], client + worker],
  ] as const)("fit %s", (name, resolution, lib, types, source) => {
    const folder = join(project, name.replaceAll(" ", "-"));
    mkdirSync(folder);
    writeFileSync(join(folder, "index.ts"), source);
    if (resolution === "node16") writeFileSync(join(folder, "required.cts"), source);
    const module = resolution === "node16" ? "node16" : "esnext";
    const options = {
      module,
      moduleResolution: resolution,
      lib,
      types,
      strict: true,
      noEmit: true,
      skipLibCheck: false,
    };
    writeFileSync(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions: { target: "es2022", ...options } }));
    run(process.execPath, join(root, "node_modules/typescript/bin/tsc"), "-p", folder);
  });

  /** Compiles modules as a package that is built with its declarations. */
  function compile(name: string, types: string, sources: readonly string[]): void {
    const folder = join(project, name);
    mkdirSync(folder);
    for (const [at, source] of sources.entries()) writeFileSync(join(folder, `${at}.ts`), source);
    const options = { module: "nodenext", lib: ["es2024"], types: [types], strict: true, skipLibCheck: true };
    const compilerOptions = { ...options, declaration: true, outDir: "built" };
    writeFileSync(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions }));
    run(process.execPath, join(root, "node_modules/typescript/bin/tsc"), "-p", folder);
  }

  const declarationsIn = (file: string): string => readFileSync(join(installed, "dist", file), "utf8");

  /** The client's own and inherited methods. */
  const methodsOf = (prototype: object | null): readonly string[] =>
    prototype === null || prototype === Object.prototype
      ? []
      : [...Object.getOwnPropertyNames(prototype), ...methodsOf(Reflect.getPrototypeOf(prototype))];

  it("can all be imported, so a wrapper of any method has declarations", () => {
    const imports = Object.entries({
      synod: "index.d.cts",
      "synod/time": "time.d.cts",
      "synod/pipeline": "pipeline.d.cts",
      "synod/worker": "worker.d.ts",
      "synod/testing": "testing.d.ts",
    }).map(([module, file]) => {
      const names = declarationsIn(file).match(/(?<=^(export )?(declare )?(abstract )?(class|interface|type) )\w+/gm);
      return `export type { ${names?.join(", ")} } from "${module}";`;
    });
    const wrappers = methodsOf(Synod.prototype)
      .filter((name) => name !== "constructor")
      .map(
        (name) => `export const ${name}Of = (s: Synod, ...args: Parameters<Synod["${name}"]>) => s.${name}(...args);`,
      );
    expect(wrappers.length).toBeGreaterThan(40);
    compile("wrapper", "node", [...imports, ['import type { Synod } from "synod";', ...wrappers].join("\n")]);
  });

  // `manual.test.ts` compiles the examples of the library.
  it.each([
    ["testing.d.ts", "node"],
    ["worker.d.ts", "@cloudflare/workers-types"],
  ])("have examples in %s that compile", (file, types) => {
    compile(`examples-${file}`, types, commentExamplesIn(declarationsIn(file)));
  });

  it("and its modules have all exports of released versions", async () => {
    const folder = join(project, "released");
    mkdirSync(folder);
    const modules = Object.entries(readCommands().exports);
    const entryPoints = modules.map(([module, exports], at) => {
      writeFileSync(join(folder, `${at}.ts`), programUsing(module, exports));
      return join(folder, `${at}.ts`);
    });
    const options = { module: "preserve", types: ["@cloudflare/workers-types"], skipLibCheck: true, noEmit: true };
    writeFileSync(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions: options }));
    run(process.execPath, join(root, "node_modules/typescript/bin/tsc"), "-p", folder);
    // The bundler warns of each name that the JavaScript does not export.
    const external = ["cloudflare:*", "node:*"];
    const bundled = await build({ entryPoints, bundle: true, write: false, outdir: folder, format: "esm", external });
    expect(bundled.warnings.filter(({ id }) => id === "import-is-undefined")).toEqual([]);
    expect(bundled.outputFiles).toHaveLength(modules.length);
  });
});

/** Bundles a Worker with the installed package, and runs it without any binding. */
async function startWorker(name: string, entryPoint: string) {
  const place = join(directory, name);
  const objects = join(place, "objects");
  mkdirSync(objects, { recursive: true });
  await build({
    entryPoints: [entryPoint],
    outfile: join(place, "worker.js"),
    bundle: true,
    format: "esm",
    target: "es2024",
    external: ["cloudflare:*", "node:*"],
    alias: { synod: join(installed, "dist/index.js"), "synod/worker": join(installed, "dist/worker.js") },
  });
  const configFile = join(place, "synod.capnp");
  const config = writeConfig({
    compatibilityDate: compatibilityDate(),
    module: "worker.js",
    bindings: { SYNOD_TOKEN: token },
    sockets: [{ name: "http", address: "127.0.0.1:0" }],
    peers: {},
  });
  writeFileSync(configFile, config.replaceAll(/^.*, durableObjectNamespace = .*\n/gm, ""));
  const { keeper } = await openDataDirectory(join(place, "data"), "single");
  const options = { configFile, storageDirectory: objects, sockets: ["http"], keeper, log: () => undefined };
  return { runtime: await RuntimeProcess.start(options), release: async () => keeper.release() };
}

describe("the examples", () => {
  let runtime: RuntimeProcess;
  let url: string;
  let release: () => Promise<void>;
  const children = new Set<ChildProcess>();

  /** The Worker of a user without any binding, which is also the Synod of the other examples. */
  beforeAll(async () => {
    ({ runtime, release } = await startWorker("worker", join(root, "examples/worker/src/index.ts")));
    url = `http://127.0.0.1:${runtime.port("http")}`;
  });
  afterAll(async () => {
    for (const child of children) child.kill("SIGKILL");
    await runtime.stop();
    await release();
  });

  const interpreters: Readonly<Record<string, string>> = { ".py": "python3", ".sh": "sh" };

  /** Runs an example beside the installed package. */
  const example = (name: string, ...args: readonly string[]) => exampleIn(project, name, ...args);

  function exampleIn(folder: string, name: string, ...args: readonly string[]) {
    cpSync(join(root, "examples", name), join(folder, name));
    const child = spawn(interpreters[extname(name)] ?? process.execPath, [name, ...args], {
      cwd: folder,
      env: { ...process.env, NODE_OPTIONS: tapOption, SYNOD_URL: `${url}/synod`, SYNOD_TOKEN: token },
    });
    children.add(child);
    let printed = "";
    for (const stream of [child.stdout, child.stderr]) stream.on("data", (bytes: Buffer) => (printed += String(bytes)));
    const ended = once(child, "close").then(() => printed);
    return { child, ended, printed: () => printed };
  }

  it("worker: coordinates with the Synod inside it, and serves the API to those with the token", async () => {
    const tickets = await Promise.all([1, 2].map(async () => fetch(`${url}/tickets`, { method: "POST" })));
    const numbers = await Promise.all(tickets.map(async (one) => one.json() as Promise<{ readonly ticket: number }>));
    expect(new Set(numbers.map(({ ticket }) => ticket))).toEqual(new Set([1, 2]));
    const path = `${url}/synod/kv/last-ticket`;
    expect((await fetch(path)).status).toBe(401);
    expect(await (await fetch(path, { headers: { authorization: `Bearer ${token}` } })).text()).toBe("2");
    expect(await (await fetch(`${url}/synod`, { headers: { accept: "text/html" } })).text()).toContain("?console=");
  });

  it("worker: limits a user with a long name, and sends the RateLimit headers", async () => {
    const login = async (): Promise<Response> => fetch(`${url}/login/${"long".repeat(200)}`, { method: "POST" });
    const responses = await Promise.all(Array.from({ length: 6 }, login));
    const seen = responses.map(({ status, headers }) => `${status} ${headers.get("ratelimit")?.split(";")[1]}`);
    expect(seen.toSorted()).toEqual(["200 r=0", "200 r=1", "200 r=2", "200 r=3", "200 r=4", "429 r=0"]);
    expect(responses[0]?.headers.get("ratelimit-policy")).toBe('"5-in-60s";q=5;w=60');
  });

  it("worker: a client without the token gets an error after one request", async () => {
    const counted = vi.fn<typeof fetch>(fetch);
    await expect(new Synod(`${url}/synod`, { fetch: counted }).get("a")).rejects.toThrow("option `token`");
    expect(counted).toHaveBeenCalledOnce();
  });

  it("an uncaught error is short, and names the call and the caller's line", () => {
    writeFileSync(join(project, "failing.js"), failingScript);
    const env = { ...process.env, NODE_OPTIONS: tapOption, SYNOD_URL: `${url}/synod`, SYNOD_TOKEN: token };
    const { stderr } = spawnSync(process.execPath, ["failing.js"], { cwd: project, env, encoding: "utf8" });
    expect(stderr).toMatch(/SynodError: put\("missing"\): .+orElse.+\n +at save .+failing\.js:3:/);
    expect(stderr.length).toBeLessThan(1500);
  });

  it("in a Worker, an error begins at the caller, and a handler's failure reaches the hook", async () => {
    writeFileSync(join(project, "failing-worker.js"), failingWorker);
    const own = await startWorker("failing", join(project, "failing-worker.js"));
    onTestFinished(async () => own.runtime.stop().then(own.release));
    expect(await (await fetch(`http://127.0.0.1:${own.runtime.port("http")}`)).json()).toMatchObject({
      stack: expect.stringMatching(/^SynodError: put\("missing"\): .+\n +at save\d* /) as string,
      failures: [{ queue: "mail", attempt: 1, attemptLimit: 1, next: "dead", message: "no mailbox" }],
    });
  });

  it("nightly: one of two machines does the job", async () => {
    const printed = await Promise.all([example("nightly.ts").ended, example("nightly.ts").ended]);
    expect(printed.filter((text) => text === "cleaned up\n")).toHaveLength(1);
    expect(printed.join("")).toMatch(/done already|another machine does it/);
  });

  it("leader: another process follows when the first one ends", async () => {
    const first = example("leader.ts", "first");
    await expect.poll(first.printed).toBe("first leads\n");
    const second = example("leader.ts", "second");
    first.child.kill("SIGTERM");
    expect(await first.ended).toBe("first leads\nfirst ends\n");
    await expect.poll(second.printed).toBe("second leads\n");
    second.child.kill("SIGTERM");
    expect(await second.ended).toBe("second leads\nsecond ends\n");
  });

  it.skipIf(!hasProgram("python3"))("counter.py: two processes lose no increment", async () => {
    cpSync(join(root, "examples/python"), join(project, "python"), { recursive: true });
    const printed = await Promise.all([1, 2].map(async () => example("python/counter.py", "5").ended));
    const counted = printed.join("").trim().split("\n");
    expect(counted.toSorted()).toEqual(Array.from({ length: 10 }, (_, at) => String(at + 1)).toSorted());
  });

  it.skipIf(!hasProgram("curl"))(
    "deploy.sh: writes under a lock, releases it, and gives way to its holder",
    async () => {
      const synod = new Synod(`${url}/synod`, { token });
      expect(await example("deploy.sh", "@v 2").ended).toBe("deployed @v 2\n");
      await using lock = await synod.lock("deploy");
      expect(await example("deploy.sh", "v3").ended).toContain("lock-held");
      expect((await lock.get("deployed"))?.text()).toBe("@v 2");
    },
  );

  it("configuration: applies each change", async () => {
    const synod = new Synod(`${url}/synod`, { token });
    await synod.put("config/colour", "blue");
    const reader = example("configuration.ts");
    await expect.poll(reader.printed).toBe('{"config/colour":"blue"}\n');
    await synod.put("config/colour", "red");
    await expect.poll(reader.printed).toContain('{"config/colour":"red"}\n');
  });

  // npm installs the development dependencies of the last commit to build it. Its cache has them after `npm ci`.
  it.skipIf(!existsSync(join(root, ".git")))(
    "run after an installation from a git URL",
    { timeout: 900_000 },
    async () => {
      const folder = join(directory, "from-git");
      mkdirSync(folder);
      writeFileSync(join(folder, "package.json"), '{ "type": "module" }');
      const commit = run("git", "-C", root, "rev-parse", "HEAD").trim();
      const install = ["install", `git+${pathToFileURL(root).href}#${commit}`, "--offline", "--no-audit"];
      const env = { ...process.env, npm_config_allow_git: "root", npm_config_offline: "true" };
      await promisify(execFile)("npm", install, { cwd: folder, env });
      expect(readdirSync(join(folder, "node_modules")).filter((name) => !name.startsWith("."))).toEqual(["synod"]);
      expect(await exampleIn(folder, "nightly.ts").ended).toMatch(/^cleaned up|done already/);
      const leader = exampleIn(folder, "leader.ts", "git");
      await expect.poll(leader.printed).toBe("git leads\n");
      leader.child.kill("SIGTERM");
      expect(await leader.ended).toBe("git leads\ngit ends\n");
      await new Synod(`${url}/synod`, { token }).put("config/source", "git");
      await expect.poll(exampleIn(folder, "configuration.ts").printed).toContain('"config/source":"git"');
    },
  );
});
