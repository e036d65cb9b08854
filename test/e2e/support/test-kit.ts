/** What the tests of `synod/testing` share: a project with the built package, and the programs of the guide. */
import { execFile } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll } from "vitest";
import { pack } from "../../../scripts/package/pack.ts";

export const root: string = resolve(import.meta.dirname, "../../..");

const guide = readFileSync(join(root, "docs/guides/testing.md"), "utf8");
const blocks = [...guide.matchAll(/^```js\n(.*?)^```/gms)].map(([, code = ""]) => code);
export const [plainest = "", inNode = "", inWorker = ""] = blocks;
export const inOutage: string = blocks.find((code) => code.startsWith("// outage.test.mjs")) ?? "";

interface BuiltPackage {
  readonly project: string;
  readonly dist: string;
  /** Runs Node in the project. @returns all of its output. */
  readonly node: (...args: readonly string[]) => Promise<string>;
}

/** The project exists while the calling test file runs. */
export function useBuiltPackage(): BuiltPackage {
  const project = mkdtempSync(join(tmpdir(), "synod-testing-"));
  const dist = join(project, "node_modules/synod/dist");

  beforeAll(async () => {
    const { source } = await pack(project);
    cpSync(join(source, "dist"), dist, { recursive: true });
    cpSync(join(root, "package.json"), join(dist, "../package.json"));
    for (const name of ["workerd", "vitest", "hono", "@cloudflare"])
      symlinkSync(join(root, "node_modules", name), join(project, "node_modules", name));
    writeFileSync(join(project, "package.json"), '{ "type": "module" }');
  });
  afterAll(() => rmSync(project, { recursive: true, force: true }));

  async function node(...args: readonly string[]): Promise<string> {
    const env = { ...process.env, NO_COLOR: "1" };
    const { stdout, stderr } = await promisify(execFile)(process.execPath, args, { cwd: project, env });
    return stdout + stderr;
  }
  return { project, dist, node };
}
