/** The built library: what a user reads in a console, and what a bundler keeps of it. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { build, transform } from "esbuild";
import { afterAll, beforeAll, expect, it } from "vitest";
import { bundleClient } from "../../scripts/package/bundles.ts";
import { tapOption } from "../support/runtime-warnings/collector.ts";

const directory = mkdtempSync(join(tmpdir(), "synod-library-"));
beforeAll(async () => {
  await bundleClient("index", directory);
  writeFileSync(join(directory, "package.json"), '{ "type": "module" }');
});
afterAll(() => rmSync(directory, { recursive: true }));

const runNode = (program: string): string =>
  execFileSync(process.execPath, ["--input-type=module", "--eval", program], {
    cwd: directory,
    encoding: "utf8",
    env: { ...process.env, NODE_OPTIONS: tapOption, FORCE_COLOR: "0" },
  });

it("has readable names in stack traces and in printed objects", () => {
  const fetch = `async () => Response.json({ name: "a", token: 2, results: [{ status: 200, key: "a" }] })`;
  const printed = runNode(`import { Synod } from "./index.js";
    const synod = new Synod("http://synod.test", { fetch: ${fetch} });
    const error = await synod.get(1).catch((error) => error);
    for (const one of [synod, await synod.get("a"), await synod.lock("a"), error]) console.log(one);
    console.log(error.constructor.name);
    synod.close();`);
  expect(printed.match(/^\w+/gm)).toEqual(["Synod", "Entry", "Lock", "SynodError", "SynodError"]);
  expect(printed).toMatch(/SynodError: .+ \(in get\(\)\)\n +at .+\[eval1\]:3:/);
});

it("leaves the client out of a bundle that uses only errors, operations and JSON", async () => {
  const bundled = async (names: string): Promise<string> => {
    const stdin = { contents: `export { ${names} } from "./index.js";`, resolveDir: directory };
    return (await build({ stdin, bundle: true, format: "esm", write: false })).outputFiles[0]?.text ?? "";
  };
  const [part, whole] = [await bundled("SynodError, op, json"), await bundled("Synod")];
  expect([part, whole].map((text) => text.includes("Transport"))).toEqual([false, true]);
  expect(part.length).toBeLessThan(whole.length / 5);
});

it("leaves the limits of the server's other parts out of the pipeline", async () => {
  const { inputs } = await bundleClient("pipeline", directory);
  expect(Object.keys(inputs)).not.toContain("src/support/limits.ts");
});

it("has the sizes that docs/guides/web-page.md states, within a tenth", async () => {
  await bundleClient("time", directory);
  const codeOf = (name: string): string => readFileSync(join(directory, name), "utf8");
  const minified = async (name: string): Promise<string> => (await transform(codeOf(name), { minify: true })).code;
  const texts = [codeOf("index.js"), await minified("index.js"), await minified("time.js")];
  const sizes = texts.map((text) => Math.round(gzipSync(text).length / 1000));

  const guide = readFileSync(new URL("../../docs/guides/web-page.md", import.meta.url), "utf8");
  const stated = guide.match(/\d+(?= kB)/g) ?? [];
  const areClose = sizes.map((size, at) => Math.abs(Number(stated[at]) - size) <= size / 10);
  expect(areClose, `write these sizes into the guide, in kB: ${sizes.join(", ")}`).toEqual([true, true, true]);
});
