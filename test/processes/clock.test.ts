/** `synod.clock()` and `synod time --regions` against a real server that needs a token. */
import { execFile } from "node:child_process";
import { createServer } from "node:http";
import { resolve } from "node:path";
import { promisify } from "node:util";
import { afterAll, expect, it, onTestFinished } from "vitest";
import { Synod } from "../../src/client/index.ts";
import { served, servedSynod } from "../support/served.ts";

const token = "root-token";
const server = await servedSynod({ environment: { SYNOD_TOKEN: token } });
afterAll(server.stop);

it("50 clocks behind one address synchronise with the client's token", async () => {
  // A local server counts the requests of an address only if they have Cloudflare's header.
  await using synod = new Synod(server.url, { token, timeout: 100, headers: { "cf-connecting-ip": "203.0.113.1" } });
  const clocks = await Promise.all(Array.from({ length: 50 }, async () => synod.clock()));
  for (const clock of clocks) {
    const [before, { status, earliest, latest }, after] = [Date.now(), clock.now(), Date.now()];
    expect([status, earliest <= after, before <= latest]).toEqual(["synchronised", true, true]);
  }
  await expect(new Synod(server.url).clock()).rejects.toMatchObject({ code: "unauthorized", status: 401 });
});

it("a clock measures on the connection that its first request has opened", async () => {
  const ports: unknown[] = [];
  const relay = await served(
    createServer(({ url = "", socket }, response) => {
      ports.push(socket.remotePort);
      const forwarded = fetch(server.url + url, { headers: { authorization: `Bearer ${token}` } });
      void forwarded.then(async (answer) => response.end(await answer.text()));
    }),
  );
  onTestFinished(relay.stop);
  await using _ = await new Synod(relay.url, { timeout: 60 }).clock();
  expect(ports.slice(0, 2)).toEqual([ports[0], ports[0]]);
});

it("synod time --regions prints offset and delay as this machine measures them", async () => {
  const args = [resolve(import.meta.dirname, "../../src/cli/main.ts"), "time", "--regions", "--url", server.url];
  const { stdout } = await promisify(execFile)(process.execPath, args, { env: { SYNOD_TOKEN: token } });
  type Measured = Readonly<Record<"offset_ms" | "delay_ms" | "error_bound_ms", number>>;
  const { regions } = JSON.parse(stdout) as { readonly regions: readonly { readonly machine: Measured }[] };
  expect(regions).toHaveLength(3);
  for (const { machine } of regions) {
    expect(machine.delay_ms).toBeGreaterThan(0);
    // All clocks are this machine's, so the true offset is 0. The figures are rounded.
    expect(Math.abs(machine.offset_ms)).toBeLessThanOrEqual(machine.error_bound_ms + 0.2);
  }
});
