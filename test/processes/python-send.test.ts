/** The function `send` of `examples/python/synod.py`, against a real Synod and against servers that fail. */
import { execFile } from "node:child_process";
import { createServer, type RequestListener } from "node:http";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { hasProgram } from "../support/missing.ts";
import { served, servedSynod, type Served } from "../support/served.ts";

const servers: Served[] = [];
let synodUrl = "";

beforeAll(async () => {
  const synod = await servedSynod();
  servers.push(synod);
  synodUrl = synod.url;
});
afterAll(async () => Promise.all(servers.map(async ({ stop }) => stop())));

async function serve(listener: RequestListener): Promise<string> {
  const server = await served(createServer(listener));
  servers.push(server);
  return server.url;
}

async function python(url: string, ...lines: readonly string[]): Promise<string> {
  const options = {
    cwd: new URL("../../examples/python", import.meta.url),
    env: { PATH: process.env["PATH"], SYNOD_URL: url },
  };
  const program = ["from synod import *", ...lines].join("\n");
  return (await promisify(execFile)("python3", ["-B", "-c", program], options)).stdout;
}

describe.skipIf(!hasProgram("python3")).concurrent("send", () => {
  it("returns a pair of status and text, with the headers and the bytes", async () => {
    const printed = await python(
      `${synodUrl}/ns/values`,
      "send('PUT', '/kv/text', 'blue')",
      "send('PUT', '/kv/binary', b'\\xff\\x00')",
      "text, binary = send('GET', '/kv/text'), send('GET', '/kv/binary')",
      "print(text, text.body, text.headers['etag'], binary, binary.body)",
    );
    expect(printed).toBe(`(200, 'blue') b'blue' "2" (200, b'\\xff\\x00') b'\\xff\\x00'\n`);
  });

  it("waits as long as the request asks Synod to", async () => {
    expect(await python(synodUrl, "print(send('GET', '/decisions/open?wait=45')[0])")).toBe("404\n");
  });

  it("returns the refusal of a write beyond the quota", async () => {
    const printed = await python(
      `${synodUrl}/ns/full`,
      `send('PUT', '/quota', '{"bytes":1000000}')`,
      "print([send('PUT', f'/kv/{n}', 'x' * 600000)[0] for n in range(4)][-1])",
    );
    expect(printed).toBe("507\n");
  });

  it("retries with one key after an internal error, a proxy's page, and an error whose body breaks off", async () => {
    const keys: unknown[] = [];
    const url = await serve(({ headers }, response) => {
      const attempt = keys.push(headers["idempotency-key"]);
      if (attempt === 1) response.writeHead(500).end('{"code":"internal","retryable":false}');
      else if (attempt === 2)
        response.writeHead(502, { "retry-after": new Date().toUTCString() }).end("\xff", "latin1");
      else if (attempt === 3) response.writeHead(409, { "content-length": 9, connection: "close" }).end("{");
      else response.end("done");
    });
    expect(await python(url, "print(*send('PUT', '/kv/a', '1'))")).toBe("200 done\n");
    expect({ attempts: keys.length, keys: new Set(keys).size }).toEqual({ attempts: 4, keys: 1 });
  });

  it("ends a script after 20 attempts, with the cause", async () => {
    let attempts = 0;
    const url = await serve((_request, response) => {
      attempts += 1;
      response.writeHead(503).end('{"code":"no-quorum","retryable":true}');
    });
    await expect(python(url, "send('GET', '/kv/a')")).rejects.toThrow(/SynodError: Synod does not answer.*no-quorum/);
    expect(attempts).toBe(20);
  });

  it("raises an ordinary exception after its timeout, also if the server is silent", async () => {
    const url = await serve(() => undefined);
    const printed = await python(url, "try: send('GET', '/kv/a', timeout=1)", "except Exception as e: print(repr(e))");
    expect(printed).toMatch(/^SynodError.*timed out/);
  });
});
