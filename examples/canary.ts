/** Rolls out a canary across zones: half of the users get version 2, and keep it when their zone fails. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { Server } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { crc32 } from "node:zlib";
import { Synod, SynodError } from "synod";

const synod = new Synod(process.env["SYNOD_URL"] ?? "http://127.0.0.1:8787", { token: process.env["SYNOD_TOKEN"] });

/** Repeats a call while Synod is unreachable. */
async function retry<T>(call: () => Promise<T>): Promise<T> {
  for (; ; await sleep(1000)) {
    try {
      return await call();
    } catch (error) {
      if (!SynodError.is(error) || !error.retryable) throw error;
      console.warn(error.message);
    }
  }
}

/** Serves at once, and registers when it can. */
async function serve(zone: string, version: string): Promise<Server> {
  const server = createServer((_request, response) => response.end(`v${version} in ${zone}`));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const meta = { zone, version };
  const options = { instance: `hello-${port}`, address: "127.0.0.1", port, region: "weur", meta };
  await retry(() => synod.register("hello", options));
  return server;
}

const [a1, a2] = await Promise.all([serve("a", "1"), serve("a", "2"), serve("b", "1"), serve("b", "2")]);
await retry(() => synod.put("rollout/hello", "50")); // the operator's percentage
const rollout = await retry(() => synod.mirror("rollout/"));

async function greet(user: string): Promise<void> {
  const version = crc32(user) % 100 < Number(rollout.get("rollout/hello")?.text() ?? 0) ? "2" : "1";
  const response = await synod.service("hello", { prefer: { version, zone: "a" } }).fetch("/");
  console.log(user, await response.text());
}

for (const user of ["ada", "grace"]) await greet(user);
for (const server of [a1, a2]) server.close(); // zone a fails
for (const user of ["ada", "grace"]) await greet(user);
process.exit();
