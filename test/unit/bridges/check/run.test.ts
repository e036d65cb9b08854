/** Single runs of `synod check` against servers on loopback. A real gRPC server and TLS are in `test/interop`. */
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { afterAll, expect, it, vi } from "vitest";
import { refusalOfHost } from "../../../../src/bridges/check/addresses.ts";
import type { HttpTarget, CheckTarget } from "../../../../src/bridges/check/model.ts";
import { runCheck } from "../../../../src/bridges/check/run.ts";
import { served } from "../../../support/served.ts";

const server = await served(
  createServer((request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? "", "http://localhost");
    if (pathname === "/hang") return;
    if (pathname === "/endless") return void response.write("x".repeat(100_000));
    const { method, headers } = request;
    response.writeHead(Number(pathname.slice(1)), { location: searchParams.get("to") ?? pathname });
    void text(request).then((body) => response.end(`${method} ${headers.host} ${headers.authorization} ${body}.`));
  }),
);
afterAll(server.stop);
const port = Number(new URL(server.url).port);

const run = async (target: CheckTarget, timeout = 60, allowsCommands = true) =>
  runCheck({ ...target, timeout }, allowsCommands, new AbortController().signal);
const http = (path: string, more: Partial<HttpTarget> = {}): CheckTarget => ({
  kind: "http",
  url: server.url + path,
  method: "GET",
  ...more,
});
const shell = (script: string): CheckTarget => ({ kind: "command", args: ["sh", "-c", script] });
const post = { method: "POST", body: "b", headers: { Host: "shop", Authorization: "a" }, followsRedirects: true };

it.each<readonly [string, CheckTarget, string, string]>([
  ["200", http("/200", post), "passing", "200 OK Output: POST shop a b."],
  ["429", http("/429"), "warning", "429"],
  ["a redirection that is not followed", http("/302?to=/200"), "critical", "302"],
  ["302", http("/302?to=/200", post), "passing", "GET shop a ."],
  ["307 to another origin", http(`/307?to=http://localhost:${port}/200`, post), "passing", `${port} undefined b.`],
  ["a loop", http("/302", post), "critical", "more than 10 redirections"],
  ["an endless body", http("/endless"), "passing", "xxx"],
  ["an open port", { kind: "tcp", host: "localhost", port }, "passing", "Success"],
  ["gRPC at another server", { kind: "grpc", host: "127.0.0.1", port, service: "", tls: false }, "critical", "gRPC"],
  ["a command that leaves a process", shell("sleep 600 & echo well"), "passing", "well"],
  ["exit code 1", shell("echo low >&2; exit 1"), "warning", "low"],
  ["exit code 2", shell("exit 2"), "critical", "exit code 2"],
  ["a missing program", { kind: "command", args: ["/no/such/program"] }, "critical", "ENOENT"],
  ["a shell's syntax", { kind: "command", args: ["echo", "$HOME; exit 2"] }, "passing", "$HOME; exit 2"],
])("judges %s", async (_, target, status, output) => {
  const result = await run(target);
  expect([result.status, result.output]).toEqual([status, expect.stringContaining(output)]);
  expect(result.output.length).toBeLessThanOrEqual(4096);
});

it.each([http("/hang"), shell("sleep 600")])("ends a check of the kind $kind at its timeout", async (target) => {
  expect((await run(target, 0.05)).output).toContain("no answer within 0.05 s");
});

it.each<readonly [string, CheckTarget, true | undefined]>([
  ["a missing program", { kind: "command", args: ["/no/such/program"] }, true],
  ["a header that Node cannot send", http("/200", { headers: { "x-name": "Łukasz" } }), true],
  ["a command that fails", shell("exit 2"), undefined],
  ["the status 500", http("/500"), undefined],
])("[S7] tells whether %s means that the check has not run", async (_, target, isRefused) => {
  const result = await run(target);
  expect([result.status, result.isRefused]).toEqual(["critical", isRefused]);
});

it("runs commands only if allowed, and without the token", async () => {
  expect(await run(shell("exit 0"), 60, false)).toMatchObject({ status: "critical", isRefused: true });
  vi.stubEnv("SYNOD_TOKEN", "secret");
  const result = run(shell('echo "[$SYNOD_TOKEN]"'));
  vi.unstubAllEnvs();
  expect((await result).output).toContain("[]");
});

it("tells link-local addresses from others", () => {
  const refused = ["169.254.0.1", "::ffff:a9fe:1", "fe80::1"];
  expect([...refused, "127.0.0.1", "fd00::5", "web"].filter((host) => refusalOfHost(host) !== null)).toEqual(refused);
});
