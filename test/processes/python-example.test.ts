/** `examples/counter.py` behind a server that refuses urllib's own `User-Agent`, as a custom domain on Cloudflare does. */
import { execFile } from "node:child_process";
import { createServer } from "node:http";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { served } from "../support/served.ts";
import { hasProgram } from "../support/missing.ts";

it.skipIf(!hasProgram("python3"))("counter.py passes the browser integrity check", async () => {
  const server = await served(
    createServer(({ method, headers }, response) => {
      if (headers["user-agent"]?.startsWith("Python-urllib") ?? true) response.writeHead(403).end("error code: 1010");
      else response.writeHead(method === "GET" ? 404 : 201).end();
    }),
  );
  onTestFinished(server.stop);
  const program = fileURLToPath(new URL("../../examples/counter.py", import.meta.url));
  const env = { PATH: process.env["PATH"], SYNOD_URL: server.url };
  expect((await promisify(execFile)("python3", [program], { env })).stdout).toBe("1\n");
});
