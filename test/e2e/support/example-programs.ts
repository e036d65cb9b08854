/** A server, and a folder with the programs of `examples/javascript` and `examples/python`, for the tests of one file. */
import type { ChildProcess } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join, resolve } from "node:path";
import { afterAll, beforeAll } from "vitest";
import { launch, type Launched } from "../../releases/recorded/launch.ts";

const root = resolve(import.meta.dirname, "../../..");
const path = `${dirname(process.execPath)}${delimiter}${process.env["PATH"] ?? ""}`;

export const environment = (url: string): NodeJS.ProcessEnv => ({
  ...process.env,
  PATH: path,
  SYNOD_URL: url,
  NO_PROXY: "*",
});

interface ExamplePrograms {
  readonly directory: string;
  /** These are killed after the last test. */
  readonly children: Set<ChildProcess>;
  /** The URL of a namespace. Each test has its own. */
  readonly namespace: (name: string) => string;
}

export function useExamplePrograms(): ExamplePrograms {
  const directory = mkdtempSync(join(tmpdir(), "synod-documentation-"));
  const children = new Set<ChildProcess>();
  let synod: Launched | null = null;

  beforeAll(async () => {
    const library = join(directory, "node_modules/synod");
    mkdirSync(library, { recursive: true });
    writeFileSync(join(library, "index.js"), `export * from ${JSON.stringify(join(root, "src/client/index.ts"))};`);
    writeFileSync(join(library, "package.json"), '{"type":"module","exports":"./index.js"}');
    writeFileSync(join(directory, "package.json"), '{"type":"module"}');
    cpSync(join(root, "examples/python"), directory, { recursive: true });
    cpSync(join(root, "examples/javascript"), directory, { recursive: true });
    synod = await launch(root, join(directory, "data"));
  });

  afterAll(async () => {
    for (const child of children) child.kill("SIGKILL");
    await synod?.stop();
    rmSync(directory, { recursive: true, force: true });
  });

  return { directory, children, namespace: (name) => `${synod?.url ?? ""}/ns/${name}` };
}
