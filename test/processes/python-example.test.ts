/** The Python examples behind a server that redirects, or refuses urllib's `User-Agent`, as Cloudflare can. */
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

it
  .skipIf(!hasProgram("python3"))
  .each([
    ["-c", "import synod; synod.send('POST', '/locks/deploy', '{}')"],
    ["propose.py", "rides/1", "ada"],
    ["offset.py"],
    ["config.py"],
    ["../counter.py"],
  ])("python3 %s fails at a redirect, and names its target", async (...words) => {
  const paths: unknown[] = [];
  const server = await served(
    createServer(({ url }, response) => {
      paths.push(url);
      response.writeHead(url === "/login" ? 200 : 301, { location: "/login" }).end("{}");
    }),
  );
  onTestFinished(server.stop);
  const cwd = new URL("../../examples/python", import.meta.url);
  const env = { PATH: process.env["PATH"], SYNOD_URL: server.url };
  await expect(promisify(execFile)("python3", ["-B", ...words], { cwd, env })).rejects.toThrow("/login");
  expect(paths).toHaveLength(1);
});
