/** `npm start` reuses the Worker of an earlier start, and must never run outdated code. */
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { buildApiDocument } from "../../../src/launcher/api-document.ts";
import { bundleOf } from "../../../src/launcher/bundle.ts";
import { keptBuild } from "../../../src/launcher/kept-build.ts";

const [source, dependency, keptFile] = ["src/a.ts", "node_modules/library/index.js", ".cache/builds/worker"];
let root: string;
let builds: number;

const at = (path: string): string => join(root, path);
const read = (path: string): string => fs.readFileSync(at(path), "utf8");

/** All files have the same time of modification. */
function write(path: string, text: string): void {
  fs.mkdirSync(dirname(at(path)), { recursive: true });
  fs.writeFileSync(at(path), text);
  fs.utimesSync(at(path), 1_000, 1_000);
}

function link(path: string, target: string): void {
  fs.rmSync(at(path), { force: true });
  fs.symlinkSync(at(target), at(path));
}

beforeEach(() => {
  root = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), "synod-checkout-")));
  const created = root;
  onTestFinished(() => fs.rmSync(created, { recursive: true }));
  builds = 0;
  write("package.json", '{ "devDependencies": { "tool": "1.0.0" } }');
  write("node_modules/tool/package.json", '{ "version": "1.0.0" }');
  for (const path of [source, dependency, "src/unused.ts"]) write(path, "1");
  link("src/link.ts", source);
});

/** @param around gets the step that reads the files. */
async function start(around = async (readAll: () => string): Promise<string> => readAll()): Promise<string> {
  const { output } = await keptBuild(root, "worker", async () => {
    builds += 1;
    const text = await around(() => read(source) + read(dependency));
    return { output: Buffer.from(text), inputs: [at(source), at(dependency)] };
  });
  return new TextDecoder().decode(output);
}

it.each<readonly [string, () => void]>([
  ["nothing", () => undefined],
  ["a source that is saved again", () => fs.writeFileSync(at(source), "1")],
  ["a new test", () => write("test/a.test.ts", "1")],
  ["a generated module", () => write("workers/console/files.js", "1")],
])("%s causes no second build", async (_, change) => {
  await start();
  change();
  expect([await start(), builds]).toEqual(["11", 1]);
});

it.each<readonly [string, () => void]>([
  ["an edit that keeps the size and the time", () => write(source, "2")],
  ["an added file", () => write("workers/new/tsconfig.json", "")],
  ["a file whose name begins like a generated module", () => write("workers/console/files.json", "")],
  ["a deleted file", () => fs.rmSync(at("src/unused.ts"))],
  ["a renamed file", () => fs.renameSync(at("src/unused.ts"), at("src/unused2.ts"))],
  ["a link with another target", () => link("src/link.ts", "src/unused.ts")],
  ["a link without a target", () => link("src/.#a.ts", "missing")],
  ["a change of the console", () => write("console/index.html", "")],
  ["a change of the compiler's settings", () => write("tsconfig.base.json", "{}")],
  ["an edit of a dependency", () => write(dependency, "2")],
  ["another version of a tool", () => write("node_modules/tool/package.json", '{ "version": "1.0.1" }')],
  ["another installation", () => write("node_modules/.package-lock.json", "{}")],
  ["a deleted output", () => fs.rmSync(at(keptFile))],
  ["an output without its end", () => write(keptFile, read(keptFile).slice(0, -1))],
  ["an empty output", () => write(keptFile, "")],
])("%s causes one more build", async (_, change) => {
  await start();
  change();
  const current = read(source) + read(dependency);
  expect([await start(), await start(), builds]).toEqual([current, current, 2]);
});

it("another Node causes a build", async () => {
  await start();
  vi.stubGlobal("process", Object.create(process, { version: { value: "v99.0.0" } }));
  onTestFinished(() => void vi.unstubAllGlobals());
  await start();
  expect(builds).toBe(2);
});

it("a copy of the checkout judges its own files", async () => {
  await start();
  const copy = `${root}-copy`;
  onTestFinished(() => fs.rmSync(copy, { recursive: true }));
  fs.cpSync(root, copy, { recursive: true });
  root = copy;
  link("src/link.ts", source);
  write(dependency, "2");
  expect(await start()).toBe("12");
});

it("a failed build is repeated, and the earlier output does not replace it", async () => {
  await start();
  write(source, "2");
  await expect(start(async () => Promise.reject(new Error("interrupted")))).rejects.toThrow("interrupted");
  expect(await start()).toBe("21");
});

it.each([source, dependency])("an edit of %s that is undone during the build is not kept", async (path) => {
  await start(async (readAll) => {
    // The clock of a file system has coarse steps.
    await sleep(25);
    write(path, "2");
    const text = readAll();
    write(path, "1");
    return text;
  });
  expect(await start()).toBe("11");
});

it("a slow start of earlier sources does not outdate a later start", async () => {
  const later = Promise.withResolvers<undefined>();
  const slow = start(async (readAll) => {
    const text = readAll();
    await later.promise;
    return text;
  });
  write(source, "2");
  expect(await start()).toBe("21");
  later.resolve(undefined);
  expect([await slow, await start(), builds]).toEqual(["11", "21", 2]);
});

it("a checkout that cannot keep a build still starts", async () => {
  write(".cache", "a file in place of the folder");
  expect([await start(), await start()]).toEqual(["11", "11"]);
});

it("a Worker is kept until a package of the Worker or of its console changes", async () => {
  const packages = ["node_modules/library/index.js", "node_modules/view/index.js"];
  for (const path of packages) write(path, 'console.log("first");');
  write("workers/console/entry.js", 'import "library"; export * from "./files.js";');
  write("console/main.tsx", 'import "view";');
  for (const name of ["style.css", "icon.svg", "index.html"]) write(`console/${name}`, "");
  const bundle = async (): Promise<string> =>
    new TextDecoder().decode(await bundleOf(at("workers/console/entry.js"), root));

  const first = await bundle();
  // A build would write this module again.
  fs.rmSync(at("workers/console/files.js"));
  expect([await bundle(), fs.existsSync(at("workers/console/files.js"))]).toEqual([first, false]);

  for (const [index, path] of packages.entries()) {
    write(path, `console.log("changed${index}");`);
    expect(await bundle()).toContain(`changed${index}`);
  }
});

it("a Worker is kept until a package changes that only the generator of its OpenAPI document loads", async () => {
  const [entry, library] = ["workers/features/openapi/routes/entry.js", "node_modules/two words/index.js"];
  write(entry, 'export * from "./document.js";');
  write("scripts/api/print-module.ts", 'import text from "two words"; console.log(`export const text = "${text}"`);');
  write("package.json", '{ "type": "module" }');
  const bundle = async (): Promise<string> => new TextDecoder().decode(await bundleOf(at(entry), root));

  write(library, 'module.exports = "first";');
  // The document is kept before the Worker is built, as after `npm ci`.
  await buildApiDocument(root);
  expect(await bundle()).toContain("first");
  for (const text of ["second", "third"]) {
    write(library, `module.exports = "${text}";`);
    expect(await bundle()).toContain(text);
  }
});
