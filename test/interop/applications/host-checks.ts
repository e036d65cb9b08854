/** `synod check` with real targets of every kind, while the targets, Synod and the command itself stop and start. */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { createServer } from "node:https";
import { join } from "node:path";
import { served } from "../../support/served.ts";
import { run } from "../services/programs.ts";
import type { Tally } from "../services/tally.ts";
import type { Site } from "./site.ts";

const python = "/usr/bin/python3";

export const noGrpc = (): string | null =>
  spawnSync(python, ["-c", "import grpc, google.protobuf"]).status === 0
    ? null
    : "python's grpc not installed: apt-get install python3-grpcio python3-protobuf";

async function startTargets(site: Site) {
  const [key, cert] = [site.file("key.pem", ""), site.file("cert.pem", "")];
  await run("openssl", [
    ..."req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost".split(" "),
    "-keyout",
    key,
    "-out",
    cert,
  ]);
  const web = await served(
    createServer({ key: readFileSync(key), cert: readFileSync(cert) }, (_, answer) => answer.end()),
  );
  site.until(web.stop);
  const grpc = site.runs(python, ["-B", join(import.meta.dirname, "serves_health.py"), key, cert]);
  const [, plain, tls] = await grpc.says(/ports (\d+) (\d+)\n/);
  return { grpc, https: web.url, plain: `127.0.0.1:${plain}`, tls: `localhost:${tls}` };
}

export async function hostChecks(tally: Tally, site: Site): Promise<void> {
  const { grpc, https, plain, tls } = await startTargets(site);
  const cases: readonly (readonly [string, object, RegExp])[] = [
    ["https", { HTTP: https, TLSSkipVerify: true }, /^passing/],
    ["https verified", { HTTP: https }, /^critical.*self-signed/],
    ["tcp", { TCP: plain }, /^passing/],
    ["grpc", { GRPC: plain }, /^passing/],
    ["grpc long name", { GRPC: `${plain}/${"x".repeat(200)}` }, /^passing/],
    ["grpc ill", { GRPC: `${plain}/shop.Orders` }, /^critical.*NOT_SERVING/],
    ["grpc unknown", { GRPC: `${plain}/none` }, /^critical.*does not know/],
    ["grpc tls", { GRPC: tls, GRPCUseTLS: true, TLSSkipVerify: true }, /^passing/],
    ["grpc verified", { GRPC: tls, GRPCUseTLS: true }, /^critical.*self-signed/],
    ["command", { Args: ["true"] }, /^critical.*only with --commands/],
  ];
  const register = async (body: object) => site.ask("PUT", "/agent/web-1/v1/agent/service/register", body);
  const checks = async () => site.checksOf("web");
  await register({ Name: "web", Checks: cases.map(([CheckID, check]) => ({ CheckID, Interval: "2s", ...check })) });
  tally.like("before the command runs", await checks(), { tcp: /^critical.*synod check --node web-1/ });
  const first = site.check("--node", "web-1");
  for (const [id, , expected] of cases) await tally.comes(id, checks, { [id]: expected });

  await first.stop();
  tally.like("a result outlasts the command", await checks(), { tcp: /^passing/ });
  const second = site.check("--node", "web-1", "--commands");
  await tally.comes("a command with the flag", checks, { command: /^passing/ });
  await register({ Name: "brief", Check: { TCP: plain, Interval: "1s", DeregisterCriticalServiceAfter: "3s" } });
  await tally.comes("a new check", async () => site.checksOf("brief"), { "service:brief": /^passing/ });

  await site.stopSynod();
  await grpc.stop();
  await second.says(/results cannot be reported/);
  await site.startSynod();
  await tally.comes("after Synod's restart", checks, {
    https: /^passing/,
    tcp: /^critical.*REFUSED/,
    grpc: /^critical/,
  });
  await tally.comes("a dead instance is removed", async () => site.ask("GET", "/v1/health/service/brief"), []);
  await second.stop();
  await tally.comes("a silent host", checks, { https: /^critical: no result from `synod check`/ }, 500);
}
