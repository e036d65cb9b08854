/** Clients that send without reading use bounded memory, and other clients are still served. */
import { readFileSync } from "node:fs";
import { afterAll, beforeAll, expect, it } from "vitest";
import { limits } from "../../src/support/limits.ts";
import { servedSynod, type Served } from "../support/served.ts";
import { RawSocket } from "../support/processes/raw-socket.ts";

let synod: Served & { readonly pid: number };

beforeAll(async () => {
  synod = await servedSynod();
});
afterAll(async () => synod.stop());

const put = async (key: string, value: string): Promise<number> =>
  (await fetch(`${synod.url}/kv/${key}`, { method: "PUT", body: value })).status;

/** What the runtime's process holds in memory, in MiB. */
const residentMiB = (): number =>
  Number(/^VmRSS:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${synod.pid}/status`, "utf8"))?.[1]) / 1024;

it("closes a pipeline whose client does not read, and holds little for it meanwhile", async () => {
  await put("large", "x".repeat(500_000));
  const client = await RawSocket.open(synod.url, "/pipeline");
  await expect.poll(() => client.received).toContain("101 Switching Protocols");
  // A compressed message would be unpacked before its size is checked.
  expect(client.received).not.toContain("permessage-deflate");
  client.stopReading();
  const before = residentMiB();
  for (let id = 0; id < 1_000; id += 10) {
    const requests = Array.from({ length: 10 }, (_, more) => ({ id: id + more, get: { key: "large" } }));
    client.send(JSON.stringify({ requests }));
  }
  await new Promise((resolve) => setTimeout(resolve, limits.gateway.pipelineStallMs + 2_000));
  expect(await put("small", "x")).toBe(201);
  // All answers together have 500 MB.
  expect(residentMiB() - before).toBeLessThan(250);
  client.readOn();
  await expect.poll(() => client.received.slice(-200)).toContain("answers were not read");
  client.reset();
});

it("opens a pipeline when all places are taken: the client that was silent longest gives way", async () => {
  const clients: RawSocket[] = [];
  for (let count = 0; count < limits.gateway.pipelines; count += 1) {
    clients.push(await RawSocket.open(synod.url, "/pipeline"));
  }
  await expect.poll(() => clients.every(({ received }) => received.includes("101 Switching"))).toBe(true);
  const [first, second] = clients;
  first?.send('{"requests":[{"id":1,"get":{"key":"small"}}]}');
  await expect.poll(() => first?.received).toContain('"id":1');
  const another = await RawSocket.open(synod.url, "/pipeline");
  await expect.poll(() => another.received).toContain("101 Switching Protocols");
  await expect.poll(() => second?.received).toContain("silent longest");
  another.send('{"requests":[{"id":2,"get":{"key":"small"}}]}');
  await expect.poll(() => another.received).toContain('"id":2');
  expect(first?.received).not.toContain("silent longest");
  for (const client of [...clients, another]) client.reset();
});
