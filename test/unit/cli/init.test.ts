/** The files that `synod init` writes. `scripts/check-init.ts` installs and runs them. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, expect, it } from "vitest";
import manifest from "../../../package.json" with { type: "json" };
import { templates } from "../../../scripts/package/templates.ts";
import { quoted } from "../../../src/cli/quoted.ts";
import { filesOf, tarballPath, workerNameOf } from "../../../src/cli/init/project.ts";
import { writeProject } from "../../../src/cli/init/writing.ts";

const scratch = mkdtempSync(join(tmpdir(), "synod-init-"));
afterAll(() => rmSync(scratch, { recursive: true }));
const emptyDirectory = (): string => mkdtempSync(join(scratch, "project-"));

const source = emptyDirectory();
mkdirSync(join(source, "dist"));
writeFileSync(
  join(source, "package.json"),
  '{"name":"synod","files":["dist","docs/*","!docs/internal.md"],"scripts":{"prepare":"build"}}',
);
writeFileSync(join(source, "dist/templates.json"), JSON.stringify(templates()));
mkdirSync(join(source, "docs"));
for (const name of ["keys.md", "internal.md"]) writeFileSync(join(source, "docs", name), name);
const project = { source, template: "app", name: "shop" } as const;
const files = filesOf(project);

it.each([
  ["/a/My App", "my-app"],
  ["/a/_Café.v2_", "cafe-v2"],
  ['/a/$& "x"', "x"],
  ["/a/商店", "my-app"],
  ["/", "my-app"],
  [`/${"a".repeat(53)} b`, "a".repeat(53)],
])("the Worker in %s is named %s", (directory, name) => expect(workerNameOf(directory)).toBe(name));

it("writes a project that depends on a copy of the package, and on pinned tools", () => {
  const directory = join(emptyDirectory(), "new/My Shop");
  writeProject(directory, files);
  const read = (path: string): string => readFileSync(join(directory, path), "utf8");
  const { dependencies, devDependencies } = JSON.parse(read("package.json")) as Record<string, object>;
  expect(dependencies).toEqual({ hono: manifest.devDependencies.hono, synod: `file:${tarballPath}` });
  expect(manifest.devDependencies).toMatchObject({ ...devDependencies });
  expect(read("package-lock.json")).toContain('"node_modules/miniflare"');
  expect(read("package-lock.json")).not.toContain('"node_modules/knip"');
  expect(read("wrangler.jsonc")).toContain('"name": "shop"');
  expect(read("wrangler.jsonc")).not.toContain("SYNOD_OPEN");
  const packed = execFileSync("tar", ["-xzOf", tarballPath, "package/dist/templates.json"], { cwd: directory });
  expect(String(packed)).toBe(readFileSync(join(source, "dist/templates.json"), "utf8"));
  const copied = execFileSync("tar", ["-xzOf", tarballPath, "package/package.json"], { cwd: directory });
  expect(JSON.parse(String(copied))).toEqual({ name: "synod", files: ["dist", "docs/*", "!docs/internal.md"] });
  const listed = String(execFileSync("tar", ["-tzf", tarballPath], { cwd: directory }));
  expect(listed.match(/docs\/.*/g)).toEqual(["docs/keys.md"]);
});

it.each(["app", "standalone"] as const)("the %s requires Node as Synod does, and names no registry", (template) => {
  const written = filesOf({ ...project, template });
  expect(JSON.parse(String(written["package.json"]))).toMatchObject({ engines: manifest.engines });
  expect(written["package-lock.json"]).not.toMatch(/"(node_modules\/node|resolved)":/);
  expect(Object.keys(written)).not.toContain(".npmrc");
});

it.each(["app", "standalone"] as const)("the lockfile of the %s contradicts no pinned version", (template) => {
  const written = templates()[template];
  expect(JSON.parse(written["package.json"] ?? "")).not.toHaveProperty("overrides");
  const { packages } = JSON.parse(written["package-lock.json"] ?? "") as {
    readonly packages: Record<string, { readonly version?: string; readonly dependencies?: Record<string, string> }>;
  };
  /** The version in the nearest `node_modules`. */
  const versionAt = (path: string, name: string): string | undefined =>
    packages[join(path, "node_modules", name)]?.version ?? (path === "." ? undefined : versionAt(dirname(path), name));
  const pins = Object.entries(packages).flatMap(([path, { dependencies = {} }]) =>
    Object.entries(dependencies)
      .filter(([, pinned]) => /^\d+\.\d+\.\d+$/.test(pinned))
      .map(([name, pinned]) => ({ path, name, pinned, locked: versionAt(path, name) ?? pinned })),
  );
  expect(pins.map(({ name }) => name)).toContain("workerd");
  expect(pins.filter(({ pinned, locked }) => pinned !== locked)).toEqual([]);
});

it.each(["app", "standalone"] as const)("the %s has a package name that does not hide the library", (template) => {
  const written = filesOf({ ...project, template, name: "synod" });
  expect(JSON.parse(String(written["package.json"]))).toMatchObject({ name: "synod-worker", private: true });
});

it.each(["app", "standalone"] as const)("only npm run dev opens the %s", (template) => {
  const lines = Object.values(templates()[template]).flatMap((text) => text.split("\n"));
  expect(lines.filter((line) => line.includes("SYNOD_OPEN")).map((line) => line.trim())).toEqual([
    '"dev": "wrangler dev --var SYNOD_OPEN:true",',
  ]);
});

it("no script deploys, because npm swallows flags such as --dry-run", () => {
  const projects = Object.values(templates()).map(
    (files) => JSON.parse(files["package.json"] ?? "") as typeof manifest,
  );
  for (const { scripts } of [manifest, ...projects]) expect(JSON.stringify(scripts)).not.toContain("deploy");
});

it.each(["app", "standalone"] as const)("the README of the %s deploys with wrangler itself", (template) => {
  const readme = templates()[template]["README.md"];
  expect(readme).toContain("`npx wrangler deploy`");
  expect(readme).not.toContain("run deploy");
});

it("git ignores the token files of a project, but not its sources", () => {
  const directory = emptyDirectory();
  const names = ["token", "old-token", "shop.token", "token.txt", "token.ts"];
  writeProject(directory, {
    ...Object.fromEntries(names.map((name) => [name, "a"])),
    ".gitignore": templates().app[".gitignore"] ?? "",
  });
  execFileSync("git", ["init", "--quiet"], { cwd: directory });
  const untracked = execFileSync("git", ["ls-files", "--others", "--exclude-standard"], { cwd: directory });
  expect(String(untracked)).toBe(".gitignore\ntoken.ts\n");
});

it.skipIf(process.platform === "win32").each([
  ["../shop", "../shop"],
  ["-shop", "./-shop"],
  ["Ada's $shop", String.raw`'Ada'\''s $shop'`],
])("the next step names the directory %s as %s", (directory, word) => expect(quoted(directory)).toBe(word));

it("keeps other files of the directory", () => {
  const directory = emptyDirectory();
  writeFileSync(join(directory, "notes.txt"), "mine");
  writeProject(directory, files);
  expect(readdirSync(directory)).toEqual(expect.arrayContaining(["notes.txt", "package.json"]));
});

it.each([
  ["README.md", "already has README.md"],
  ["wrangler.toml", "already has wrangler.toml"],
  // The last file needs a directory of this name.
  ["vendor", "not a directory"],
])("writes nothing beside a file %s", (name, message) => {
  const directory = emptyDirectory();
  writeFileSync(join(directory, name), "mine");
  expect(() => writeProject(directory, files)).toThrow(message);
  expect([readdirSync(directory), readFileSync(join(directory, name), "utf8")]).toEqual([[name], "mine"]);
});

it("does not write through a link that points nowhere", () => {
  const directory = emptyDirectory();
  symlinkSync(join(directory, "elsewhere"), join(directory, "package.json"));
  expect(() => writeProject(directory, files)).toThrow("nothing was written");
  expect(readdirSync(directory)).toEqual(["package.json"]);
});

it("says how to build a clone that is not built", () => {
  expect(() => filesOf({ ...project, source: emptyDirectory() })).toThrow("run npm run prepare");
});

it("the guide has the project's classes", () => {
  const guide = readFileSync(new URL("../../../docs/guides/worker.md", import.meta.url), "utf8");
  expect(guide).toContain(/"migrations".*/.exec(templates().app["wrangler.jsonc"] ?? "")?.[0]);
  expect(guide).toContain(templates().standalone["src/index.ts"]);
});
