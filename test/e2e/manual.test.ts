/** Runs the programs and the `console` blocks of the manual, compares their output, and compiles all of its TypeScript. */
import { execFile, spawnSync } from "node:child_process";
import { once } from "node:events";
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer as createHttpServer } from "node:http";
import { connect, createServer, type AddressInfo, type Server } from "node:net";
import { tmpdir } from "node:os";
import { delimiter, dirname, join, resolve } from "node:path";
import { pipeline } from "node:stream";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { linkCommand } from "../support/shared-builds.ts";
import { declarationsOf } from "../../scripts/package/declarations.ts";
import { launch, type Launched } from "../releases/recorded/launch.ts";
import { blocksOf, commentExamplesIn, examplesOf, manualPages, patternOf, programName } from "./support/manual-page.ts";

const root = resolve(import.meta.dirname, "../..");
const directory = mkdtempSync(join(tmpdir(), "synod-manual-"));
const library = join(root, "src/client/index.ts");
const timeLibrary = join(root, "src/client/time.ts");
const nameOf = (page: string): string =>
  page
    .toLowerCase()
    .replaceAll(/^docs\/|\.md$/g, "")
    .replaceAll("/", "-");
/** The recipes for other packages are only compiled here. `npm run suite -- recipes` runs them. */
const examplePages = globSync("examples/*.md", { cwd: root });
let synod: Launched | null = null;

/** Each page gets a directory with its programs. The directory above has the library and the command. */
beforeAll(async () => {
  const write = (path: string, text: string, mode = 0o644): void => {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), text, { mode });
  };
  write("package.json", '{"type":"module"}');
  write("node_modules/synod/package.json", '{"type":"module","exports":{".":"./index.js","./time":"./time.js"}}');
  write("node_modules/synod/time.js", `export * from ${JSON.stringify(timeLibrary)};`);
  write("node_modules/synod/index.js", `export * from ${JSON.stringify(library)};`);
  for (const name of ["@types", "hono", "ky", "valibot", "etcd3", "consul"]) {
    symlinkSync(join(root, "node_modules", name), join(directory, "node_modules", name));
  }
  write("bin/synod", `#!/bin/sh\nexec node "${join(directory, "synod.mjs")}" "$@"\n`, 0o755);
  await linkCommand(join(directory, "synod.mjs"));
  for (const page of [...manualPages, ...examplePages]) {
    mkdirSync(join(directory, nameOf(page)));
    for (const [at, block] of blocksOf(page).entries()) {
      if (block.kind === "ts") write(`${nameOf(page)}/${programName(block) ?? `fragment-${at + 1}.ts`}`, block.text);
      const script = block.kind === "python" ? /^# ([\w-]+\.py)[ :]/.exec(block.text)?.[1] : undefined;
      if (script !== undefined) write(`${nameOf(page)}/${script}`, block.text);
    }
  }
  for (const name of ["synod.py", "lookup.py", "offset.py"])
    write(`guides-http/${name}`, readFileSync(join(root, "examples/python", name), "utf8"));
  for (const name of ["synod.py", "commit.py", "participant.py"])
    write(`guides-decisions/${name}`, readFileSync(join(root, "examples/python", name), "utf8"));
  write("canary.ts", readFileSync(join(root, "examples/canary.ts"), "utf8"));
  synod = await launch(root, join(directory, "data"), ["--checks", "private"]);
});

afterAll(async () => {
  await synod?.stop();
  rmSync(directory, { recursive: true, force: true });
});

describe.concurrent("the examples print what the page shows", () => {
  it.for(manualPages.filter((page) => examplesOf(page).length > 0))("%s", async (page, context) => {
    // A second try after a timeout needs an empty namespace, too.
    const name = `${nameOf(page)}-${context.task.result?.retryCount ?? 0}`;
    const examples = examplesOf(page);
    const url = `${synod?.url ?? ""}/ns/${name}`;
    const redirected = (command: string): string => command.replaceAll("http://127.0.0.1:8787", url);
    const script = [
      "exec 2>&1",
      'curl() { command curl --silent --show-error "$@"; }',
      'npx() { "$@"; }',
      ...examples.map(({ command }) => `${redirected(command)}\nprintf '\\036%s\\036' $?`),
    ];
    const path = [join(directory, "bin"), dirname(process.execPath), process.env["PATH"] ?? ""].join(delimiter);
    const env = { ...process.env, PATH: path, SYNOD_URL: url, NO_PROXY: "*", NO_COLOR: "1" };
    const shell = { cwd: join(directory, nameOf(page)), env, signal: context.signal };
    const { stdout } = await promisify(execFile)("bash", ["-c", script.join("\n")], shell);
    const results = stdout.split("\x1e");
    for (const [at, { command, output }] of examples.entries()) {
      const [printed = "", exitCode] = results.slice(2 * at);
      context.expect(`${printed.trim()}\n`, command).toMatch(patternOf(output));
      if (/^(npx )?node /.test(command)) context.expect(exitCode, command).toBe("0");
    }
  });
});

describe("examples/canary.ts", () => {
  const start = (port: number) => {
    const env = { ...process.env, SYNOD_URL: `http://127.0.0.1:${port}/ns/rollout`, NO_PROXY: "*" };
    return promisify(execFile)(process.execPath, ["canary.ts"], { cwd: directory, env, timeout: 60_000 });
  };
  async function listen(server: Server, port = 0): Promise<number> {
    await once(server.listen(port, "127.0.0.1"), "listening");
    onTestFinished(() => void server.close());
    return (server.address() as AddressInfo).port;
  }

  it("warns while Synod is unreachable, and goes on when it returns", async () => {
    const proxy = createServer((socket) => {
      pipeline(socket, connect(Number(new URL(synod?.url ?? "").port), "127.0.0.1"), socket, () => undefined);
    });
    const port = await listen(proxy);
    proxy.close();
    const running = start(port);
    expect(String(await once(running.child.stderr ?? proxy, "data"))).toContain("check the address");
    await listen(proxy, port);
    expect((await running).stdout).toBe("ada v1 in a\ngrace v2 in a\nada v1 in b\ngrace v2 in b\n");
  });

  it("ends if the address is that of another server", async () => {
    const port = await listen(createHttpServer((_, response) => response.end("hello")));
    await expect(start(port)).rejects.toThrow("not as Synod does");
  });
});

it.each(manualPages)("an example runs or imports each program of %s", (page) => {
  const text = readFileSync(join(root, page), "utf8");
  const commands = examplesOf(page).map(({ command }) => command);
  const unused = blocksOf(page)
    .map(programName)
    .filter((name) => name !== undefined)
    .filter((name) => !text.includes(`from "./${name}"`) && !commands.some((one) => one.includes(`node ${name}`)));
  expect(unused).toEqual([]);
});

/** These errors say that a fragment uses a name of the reader's own program, or a module or base class of a Worker. */
const undeclared = /\/fragment-\d+\.ts\(.*error TS((2304|2307|2448|2454|2503|2552|18004):|2339: Property '(ctx|env)')/;

const givenTest = "declare function it(name: string, test: () => Promise<void>): void;";

it("the TypeScript of the manual and of the comments compiles with the types of the package", () => {
  const modules = ["index", "time"];
  const declarations = declarationsOf(modules);
  for (const [at, text] of declarations.entries()) {
    writeFileSync(join(directory, `node_modules/synod/${modules[at]}.d.ts`), text);
  }
  const examples = declarations.flatMap(commentExamplesIn);
  expect(examples.length).toBeGreaterThan(25);
  mkdirSync(join(directory, "comments"), { recursive: true });
  for (const [at, text] of examples.entries()) writeFileSync(join(directory, `comments/${at}.ts`), text);
  const given = ["Synod", "SynodError", "json", "op"].map(
    (name) => `declare const ${name}: typeof import("synod").${name};`,
  );
  writeFileSync(
    join(directory, "given.d.ts"),
    ['type Synod = import("synod").Synod;', "declare const synod: Synod;", givenTest, ...given].join("\n"),
  );
  const lenient = { noUnusedLocals: false, noUnusedParameters: false, noImplicitAny: false };
  const project = {
    extends: join(root, "tsconfig.base.json"),
    compilerOptions: { ...lenient, types: ["node"] },
    include: ["given.d.ts", "*/*.ts"],
  };
  writeFileSync(join(directory, "tsconfig.json"), JSON.stringify(project));
  const args = [join(root, "node_modules/typescript/bin/tsc"), "--pretty", "false"];
  const { stdout, stderr } = spawnSync(process.execPath, args, { cwd: directory, encoding: "utf8" });
  const errors = stdout.split("\n").filter((line) => line.includes("error TS"));
  expect(stderr).toBe("");
  expect(errors.filter((line) => !undeclared.test(line))).toEqual([]);
  // The compiler reports no errors of types in a run that has an error of syntax, or no files.
  expect(errors.some((line) => undeclared.test(line))).toBe(true);
});

it("an output that differs from the page does not match", () => {
  const pattern = patternOf("job … is done\n…\n2 (of 3)\n");
  expect("job 17 is done\nmore\n2 (of 3)\n").toMatch(pattern);
  expect("job 17 is dead\n2 (of 3)\n").not.toMatch(pattern);
  expect("job 17 is done\n2 (of 3)\nwarning\n").not.toMatch(pattern);
  expect("error\n").not.toMatch(patternOf(""));
});
