/** Runs `examples/miniflare.mjs` with the built Worker, and the Python programs of the guide to HTTP against it. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { bundleWorkerModule } from "../../scripts/package/bundles.ts";
import { lossyProxy } from "./support/lossy-proxy.ts";
import { blocksOf, patternOf } from "./support/manual-page.ts";

const root = resolve(import.meta.dirname, "../..");
const directory = mkdtempSync(join(tmpdir(), "synod-miniflare-"));
const textOf = (path: string): string => readFileSync(join(root, path), "utf8");

interface Example {
  readonly url: string;
  readonly printed: readonly string[];
  readonly stop: () => Promise<void>;
}

async function start(token = ""): Promise<Example> {
  const child = spawn(process.execPath, ["miniflare.mjs", "0"], {
    cwd: directory,
    env: { ...process.env, SYNOD_TOKEN: token },
    stdio: ["ignore", "pipe", "inherit"],
  });
  const ended = once(child, "exit");
  const stop = async (): Promise<void> => {
    child.kill("SIGINT");
    await ended;
  };
  const printed: string[] = [];
  for await (const line of createInterface(child.stdout)) {
    printed.push(line);
    const url = /^Synod listens on (.*)/.exec(line)?.[1];
    if (url !== undefined) return { url, printed, stop };
  }
  throw new Error(`the example has ended: ${printed.join("\n")}`);
}

async function python(url: string, ...words: readonly string[]): Promise<string> {
  const env = { ...process.env, SYNOD_URL: url, NO_PROXY: "*", no_proxy: "*" };
  const options = { cwd: join(root, "examples/python"), env };
  return (await promisify(execFile)("python3", ["-B", ...words], options)).stdout;
}

let example: Example;

beforeAll(async () => {
  await bundleWorkerModule(join(directory, "node_modules/synod/dist/worker.js"));
  cpSync(join(root, "package.json"), join(directory, "node_modules/synod/package.json"));
  cpSync(join(root, "examples/miniflare.mjs"), join(directory, "miniflare.mjs"));
  symlinkSync(join(root, "node_modules/miniflare"), join(directory, "node_modules/miniflare"));
  example = await start();
});

afterAll(async () => {
  await example.stop();
  rmSync(directory, { recursive: true, force: true });
});

it("the example prints what the guide shows", () => {
  const shown = blocksOf("docs/guides/testing.md").find(({ kind }) => kind === "text")?.text ?? "";
  expect(`${example.printed.join("\n")}\n`).toMatch(patternOf(shown.replace("8787", "…")));
});

it("the guide to HTTP shows the Python program as it is", () => {
  const shown = blocksOf("docs/guides/http.md").filter(({ kind }) => kind === "python");
  expect(shown.map(({ text }) => text)).toEqual([textOf("examples/python/propose.py")]);
});

it("[X1] one of ten Python processes learns that it has won, although each loses a response", async () => {
  const racers = Array.from({ length: 10 }, async (_, at) => {
    let requests = 0;
    const proxy = await lossyProxy(example.url, () => (requests += 1) === 1);
    onTestFinished(proxy.close);
    return python(proxy.url, "propose.py", "race", `driver-${at}`);
  });
  const printed = await Promise.all(racers);
  const winner = printed.findIndex((line) => line.startsWith("won"));
  expect(printed).toEqual(printed.map((_, at) => `${at === winner ? "won" : "lost to"}: driver-${winner}\n`));
});

it.each([
  ["/decisions", { proposals: [{ id: "many", value: "v" }] }],
  ["/queues/mail/claims", {}],
])("the Python helper can post to %s", async (path, body) => {
  const program = "import sys, synod; print(*synod.send('POST', *sys.argv[1:]))";
  expect(await python(example.url, "-c", program, path, JSON.stringify(body))).toMatch(/^200 /);
});

it("Python measures an offset within its error, because both clocks are this machine's", async () => {
  const printed = await python(example.url, "offset.py");
  const [offset = NaN, , error = NaN] = printed.match(/[\d.]+/g)?.map(Number) ?? [];
  expect(offset).toBeLessThanOrEqual(error);
});

it("300 requests for the time succeed", async () => {
  for (let sent = 0; sent < 300; sent += 1)
    expect(await (await fetch(`${example.url}/time`)).json()).toHaveProperty("t2");
});

it("the time is signed with one temporary key", async () => {
  const [signed, published] = await Promise.all(
    ["/time?nonce=a", "/time/keys"].map(async (path) => (await fetch(example.url + path)).json()),
  );
  expect(signed).toMatchObject({ ephemeral: true });
  const { receipt } = signed as { readonly receipt: { readonly kid: string } };
  expect(published).toMatchObject({ ephemeral: true, keys: [{ kid: receipt.kid }] });
});

it.each([
  ["/decisions/first-start", "decisions"],
  ["/services/web", "services"],
  ["/time?region=weur", "time"],
  ["/time/regions?t1=1", "time"],
])("the reference names each field of %s", async (path, page) => {
  const response = await fetch(`${example.url}/ns/example${path}`);
  const names = (await response.text()).match(/\w+(?=":)/g) ?? [];
  const reference = textOf(`docs/reference/${page}.md`);
  expect(response.status).toBe(200);
  expect(names.filter((name) => !new RegExp(`\`${name}[\`:]`).test(reference))).toEqual([]);
});

it("a decision survives a restart, after which SYNOD_TOKEN is required", async () => {
  const [first = ""] = example.printed;
  await example.stop();
  example = await start("t".repeat(32));
  expect(example.printed).toContain(first.replace("this one", "an earlier one"));
  expect((await fetch(`${example.url}/time`)).status).toBe(401);
  await example.stop();
  await expect(start()).rejects.toThrow("the example has ended");
});
