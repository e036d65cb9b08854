/** Builds `examples/go`, and runs it against a server that requires an API token. */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { localWorker } from "../../src/launcher/bundle.ts";
import { startSingle, type Single } from "../../src/launcher/single.ts";
import { hasProgram } from "../support/missing.ts";
import { served } from "../support/served.ts";
import { lossyProxy } from "./support/lossy-proxy.ts";

const examples = resolve(import.meta.dirname, "../../examples");
const token = "root-token-of-the-go-example";
const run = promisify(execFile);

describe.skipIf(!hasProgram("go", "golang-go") || !hasProgram("python3"))("the Go example", () => {
  let directory: string;
  let synod: Single;

  const runGoTool = async (...words: readonly string[]) =>
    run("go", words, { cwd: join(examples, "go"), env: { ...process.env, GOPROXY: "off" } });

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "synod-go-"));
    await runGoTool("build", "-buildvcs=false", "-o", join(directory, "example"));
    synod = await startSingle({ dataDir: null, port: 0, environment: { SYNOD_TOKEN: token }, ...localWorker });
  });
  afterAll(async () => {
    rmSync(directory, { recursive: true, force: true });
    await synod.stop();
  });

  async function go(url: string, words: readonly string[], secret = token): Promise<string> {
    const env = { SYNOD_URL: url, SYNOD_TOKEN: secret };
    return (await run(join(directory, "example"), words, { env })).stdout;
  }

  async function python(...words: readonly string[]): Promise<string> {
    const env = { PATH: process.env["PATH"], SYNOD_URL: synod.url, SYNOD_TOKEN: token };
    return (await run("python3", ["-B", ...words], { cwd: join(examples, "python"), env })).stdout;
  }

  it("passes go vet", async () => {
    expect((await runGoTool("vet", ".")).stderr).toBe("");
  });

  it("[X1] learns that it has won, although the first response to each request is lost", async () => {
    const seen = new Set<string>();
    const proxy = await lossyProxy(synod.url, (_method, path) => {
      const isFirst = !seen.has(path);
      seen.add(path);
      return isFirst;
    });
    onTestFinished(proxy.close);
    const [proposal, instance, clock = ""] = (await go(proxy.url, ["rides/a b+c", "gopher", "api"])).split("\n");
    expect([proposal, instance]).toEqual(["won: gopher", "api-go 127.0.0.1 8080"]);
    // Both clocks are this machine's.
    const [offset = NaN, , error = NaN] = clock.match(/[\d.]+/g)?.map(Number) ?? [];
    expect(offset).toBeLessThanOrEqual(error);
    expect(await python("propose.py", "rides/a b+c", "snake")).toBe("lost to: gopher\n");
  });

  it("measures a positive offset if Synod's clock is ahead", async () => {
    const leadMs = 3_600_000;
    const server = await served(
      createServer((_request, response) => {
        const now = Date.now() + leadMs;
        response.end(JSON.stringify({ t2: now, t3: now, radius_ms: 2 }));
      }),
    );
    onTestFinished(server.stop);
    const printed = await go(server.url, ["id", "value", "api"]);
    const [offset = NaN, , error = NaN] = printed.match(/-?[\d.]+/g)?.map(Number) ?? [];
    expect(Math.abs(offset - leadMs)).toBeLessThanOrEqual(error);
  });

  /** Runs the example against a server whose first response is an error. @returns the requests of the proposal. */
  async function proposeAfterError(status: number, retryAfter: number) {
    const requests: { readonly path: string | undefined; readonly at: number }[] = [];
    const server = await served(
      createServer(({ url: path }, response) => {
        const isFirst = requests.push({ path, at: performance.now() }) === 1;
        if (isFirst) response.writeHead(status, { "retry-after": String(retryAfter) }).end("<h1>Error</h1>");
        else response.end("{}");
      }),
    );
    onTestFinished(server.stop);
    await go(server.url, ["rides//1", "value", "api"]);
    return requests.slice(0, 2);
  }

  it.each([502, 522])("ignores a Retry-After of an hour with %i, and escapes the slashes of its id", async (status) => {
    const requests = await proposeAfterError(status, 3600);
    expect(requests.map(({ path }) => path)).toEqual(["/decisions/rides%2F%2F1", "/decisions/rides%2F%2F1"]);
  });

  it.each([429, 503])("waits for the Retry-After of %i", async (status) => {
    const [refused, repeated] = await proposeAfterError(status, 1);
    expect(Number(repeated?.at) - Number(refused?.at)).toBeGreaterThan(1000);
  });

  it("[G7] reports a doubt if a refusal that Synod may not have stored follows an attempt in doubt", async () => {
    // The decision's id lists the statuses of the attempts. 0 is a broken connection.
    const attempts = new Map<string, number>();
    const server = await served(
      createServer(({ url: path = "", socket }, response) => {
        const attempt = (attempts.get(path) ?? 0) + 1;
        attempts.set(path, attempt);
        const status = Number(path.split("-")[attempt]);
        if (status === 0) socket.destroy();
        else response.writeHead(status).end(JSON.stringify({ retryable: status === 503, outcome: "not-applied" }));
      }),
    );
    onTestFinished(server.stop);
    const hasDoubt = async (statuses: string): Promise<boolean> =>
      (await go(server.url, [`id-${statuses}`, "value", "api"]).catch(String)).includes("may have taken effect");
    const inDoubt = ["0-401", "0-403", "0-413", "0-507", "0-503-403"];
    const settled = ["0-409", "0-422", "503-403", "403"];
    const found = await Promise.all([...inDoubt, ...settled].map(hasDoubt));
    expect(found).toEqual([...inDoubt.map(() => true), ...settled.map(() => false)]);
  });

  it("[G7] keeps the doubt if a connection breaks that has served an earlier request", async () => {
    let count = 0;
    const server = await served(
      createServer(({ socket }, response) => {
        count += 1;
        if (count === 1) response.end("{}");
        else if (count === 2) socket.destroy();
        else response.writeHead(403).end(JSON.stringify({ retryable: false, outcome: "not-applied" }));
      }),
    );
    onTestFinished(server.stop);
    await expect(go(server.url, ["id", "value", "api"])).rejects.toThrow("may have taken effect");
  });

  it("ends with the cause if its token is wrong", async () => {
    await expect(go(synod.url, ["id", "value", "api"], "wrong")).rejects.toThrow('"code":"unauthorized"');
  });

  it("ends at a redirect, and names its target", async () => {
    const server = await served(
      createServer((_request, response) => response.writeHead(301, { location: "/login" }).end()),
    );
    onTestFinished(server.stop);
    await expect(go(server.url, ["id", "value", "api"])).rejects.toThrow("301 Moved Permanently /login");
  });

  it("races Python for one id while a region hangs, and each finds the other's instance", async () => {
    const instance = JSON.stringify({ address: "127.0.0.1", port: 8081, ttl: 600 });
    const send = "import sys, synod; print(synod.send(*sys.argv[1:])[0])";
    expect(await python("-c", send, "POST", "/_local/regions/wnam/hang")).toBe("200\n");
    expect(await python("-c", send, "PUT", "/services/web/web-python", instance)).toBe("201\n");
    const printed = await Promise.all([go(synod.url, ["race", "go", "web"]), python("propose.py", "race", "python")]);
    expect([
      ["won: go", "lost to: go"],
      ["lost to: python", "won: python"],
    ]).toContainEqual(printed.map((text) => text.split("\n")[0]));
    expect(printed[0]).toContain("web-python 127.0.0.1 8081\n");
    expect(await python("lookup.py", "web")).toContain("web-go 127.0.0.1 8080\n");
  });
});
