/** Real servers on loopback for the comparison of clients. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { findPort } from "../../../../src/launcher/ports.ts";
import type { Served } from "../../../support/served.ts";

export async function startRedis(): Promise<Served> {
  const port = await findPort();
  return started(
    port,
    "redis-server",
    ["--bind", "127.0.0.1", "--port", String(port), "--save", ""],
    "Ready to accept",
  );
}

export async function startConsul(): Promise<Served> {
  const [http, server, lan] = [await findPort(), await findPort(), await findPort()];
  const ports = `ports { http = ${http}, server = ${server}, serf_lan = ${lan}, serf_wan = -1, dns = -1, grpc = -1 }`;
  const args = ["agent", "-dev", "-bind=127.0.0.1", "-node=peer", "-hcl", ports, "-hcl", "disable_update_check = true"];
  return started(http, "consul", args, "marking health alive");
}

async function started(port: number, program: string, args: readonly string[], ready: string): Promise<Served> {
  const child = spawn(program, args);
  const ended = once(child, "close");
  let printed = "";
  await new Promise((resolve, reject) => {
    for (const stream of [child.stdout, child.stderr]) {
      stream.on("data", (bytes: Buffer) => (printed += String(bytes)).includes(ready) && resolve(null));
    }
    ended.then(() => reject(new Error(`${program} has ended: ${printed}`)), reject);
  });
  return {
    url: `http://127.0.0.1:${port}`,
    async stop() {
      child.kill("SIGKILL");
      await ended;
    },
  };
}
