/** The Python examples behind a proxy, or a server that redirects, or refuses urllib's `User-Agent`, as Cloudflare can. */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createHttpsServer } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { certificateAuthority } from "../support/certificates.ts";
import { served, servedSynod } from "../support/served.ts";
import { hasProgram } from "../support/missing.ts";

it.skipIf(!hasProgram("python3"))("counter.py passes the browser integrity check", async () => {
  const server = await served(
    createServer(({ method, headers }, response) => {
      if (headers["user-agent"]?.startsWith("Python-urllib") ?? true) response.writeHead(403).end("error code: 1010");
      else response.writeHead(method === "GET" ? 404 : 201).end();
    }),
  );
  onTestFinished(server.stop);
  const program = fileURLToPath(new URL("../../examples/python/counter.py", import.meta.url));
  const env = { PATH: process.env["PATH"], SYNOD_URL: server.url };
  expect((await promisify(execFile)("python3", ["-B", program], { env })).stdout).toBe("1\n");
});

it.skipIf(!hasProgram("python3"))(
  "service.py replaces an old address, keeps an operator's weight, and returns after a removal",
  async () => {
    const { url, stop } = await servedSynod();
    onTestFinished(stop);
    // Each wait between two renewals prints the instance, and takes the operator's next step instead.
    const program = `
import http.server, json, runpy, synod, sys, threading
path, steps = None, [("PATCH", '{"weights":{"passing":0}}'), ("GET", None), ("DELETE", None), None]
def leave_old_copy(server):
    global path
    path = f"/services/hello/hello-{server.server_port}"
    synod.send("PUT", path, '{"address":"127.0.0.2","port":1,"ttl":600}')
def operate(event, seconds=None, wait=threading.Event.wait):
    if seconds is None: return wait(event)
    found = json.loads(synod.send("GET", path)[1])
    print(found["address"], found["weights"]["passing"])
    step = steps.pop(0) or sys.exit()
    synod.send(step[0], path, step[1])
http.server.ThreadingHTTPServer.server_activate, threading.Event.wait = leave_old_copy, operate
http.server.ThreadingHTTPServer.serve_forever = lambda _: None
runpy.run_path("service.py")`;
    const options = {
      cwd: new URL("../../examples/python", import.meta.url),
      env: { PATH: process.env["PATH"], SYNOD_URL: url },
    };
    const { stdout } = await promisify(execFile)("python3", ["-B", "-c", program], options);
    expect(stdout.trim().split("\n")).toEqual(["127.0.0.1 1", "127.0.0.1 0", "127.0.0.1 0", "127.0.0.1 1"]);
  },
);

it
  .skipIf(!hasProgram("python3"))
  .each([
    ["-c", "import synod; synod.send('POST', '/locks/deploy', '{}')"],
    ["propose.py", "rides/1", "ada"],
    ["offset.py"],
    ["config.py"],
    ["counter.py"],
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

it.skipIf(!hasProgram("python3")).each([
  ["uses HTTPS_PROXY", "http://", "", true],
  ["uses HTTPS_PROXY without a scheme", "", "", true],
  ["obeys NO_PROXY", "http://", "127.0.0.1", false],
])("offset.py %s", async (_, scheme, exceptions, isTunnelled) => {
  const directory = mkdtempSync(join(tmpdir(), "synod-python-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const authority = certificateAuthority(directory);
  const clock = createHttpsServer(authority.issue(), (_request, response) => {
    response.end(JSON.stringify({ t2: Date.now(), t3: Date.now(), radius_ms: 1 }));
  });
  const server = await served(clock);
  onTestFinished(server.stop);
  const tunnels: unknown[] = [];
  const proxy = await served(
    createServer().on("connect", ({ url }, socket) => {
      tunnels.push(url);
      socket.write("HTTP/1.1 200 OK\r\n\r\n");
      clock.emit("connection", socket);
    }),
  );
  onTestFinished(proxy.stop);

  const cwd = new URL("../../examples/python", import.meta.url);
  const env = {
    PATH: process.env["PATH"],
    SYNOD_URL: server.url,
    SSL_CERT_FILE: authority.certFile,
    HTTPS_PROXY: scheme + new URL(proxy.url).host,
    NO_PROXY: exceptions,
  };
  const { stdout } = await promisify(execFile)("python3", ["-B", "offset.py"], { cwd, env });
  expect(stdout).toMatch(/^offset /);
  expect(tunnels).toEqual(isTunnelled ? [new URL(server.url).host] : []);
});
