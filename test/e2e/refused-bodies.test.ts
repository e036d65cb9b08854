/**
 * Large bodies that are refused early, from clients that send everything before they read, as Python and Go do. They must
 * get the answer, not a broken connection.
 */
import { existsSync, readFileSync } from "node:fs";
import { connect } from "node:net";
import { afterAll, beforeAll, expect, it } from "vitest";
import { servedSynod, type Served } from "../support/served.ts";

const MiB = 1024 * 1024;
let synod: Served & { readonly pid: number };

beforeAll(async () => {
  synod = await servedSynod();
});
afterAll(async () => synod.stop());

/** @returns the status, which is read only after the whole body has been sent. */
async function statusAfter(method: string, path: string, headers: readonly string[], body: Iterable<Buffer>) {
  const socket = connect(Number(new URL(synod.url).port), "127.0.0.1").pause();
  const { promise, resolve, reject } = Promise.withResolvers<string>();
  socket.on("error", reject);
  socket.write([`${method} ${path} HTTP/1.1`, "Host: 127.0.0.1", ...headers, "", ""].join("\r\n"));
  const sent = (async () => {
    for (const piece of body) {
      if (socket.write(piece)) continue;
      await new Promise((drained) => socket.once("drain", drained));
    }
    socket.on("data", (bytes: Buffer) => {
      const final = /^HTTP\/1\.1 ([2-5]\d\d)/m.exec(bytes.toString("latin1"))?.[1];
      if (final !== undefined) resolve(final);
    });
    socket.resume();
  })();
  const status = await Promise.race([promise, sent.then(async () => promise)]);
  socket.destroy();
  return Number(status);
}

const piece = Buffer.alloc(MiB);
const zeros = (count: number): readonly Buffer[] => Array.from({ length: count }, () => piece);
const length = (count: number): readonly string[] => [`Content-Length: ${count * MiB}`];

it.each([
  ["PUT", "/kv/state", 8, 413],
  ["PUT", "/kv/state", 64, 413],
  ["DELETE", "/v1/kv/state", 8, 200],
  ["POST", "/txn", 8, 413],
  ["POST", "/kv/state", 8, 405],
  ["PUT", "/nowhere", 8, 404],
  ["PUT", "/kv/state?unknown=1", 8, 400],
  ["PUT", "/v1/kv/state", 8, 413],
  ["POST", "/v3/kv/put", 8, 400],
  ["POST", "/v3/watch", 8, 500],
  ["POST", "/v3/lease/keepalive", 8, 500],
])("%s %s of %i MiB is answered with %i", async (method, path, count, status) => {
  expect(await statusAfter(method, path, length(count), zeros(count))).toBe(status);
});

it("so is a request that expects 100 Continue, and does not wait for it", async () => {
  const headers = [...length(8), "Expect: 100-continue"];
  expect(await statusAfter("PUT", "/kv/state", headers, zeros(8))).toBe(413);
});

it.each([
  ["PUT", "/kv/state", 413],
  ["PUT", "/nowhere", 404],
  ["PATCH", "/kv/state", 405],
  ["DELETE", "/nowhere", 404],
  ["DELETE", "/v1/kv/state", 200],
  ["POST", "/v3/kv/put", 400],
  ["POST", "/v3/watch", 500],
])("so is a body of unknown length: %s %s", async (method, path, status) => {
  const chunks = zeros(12).flatMap((bytes) => [Buffer.from(`${MiB.toString(16)}\r\n`), bytes, Buffer.from("\r\n")]);
  const body = [...chunks, Buffer.from("0\r\n\r\n")];
  expect(await statusAfter(method, path, ["Transfer-Encoding: chunked"], body)).toBe(status);
});

it.each([
  ["/v3/watch", '{"create_request":{"key":"YQ=="}}', 200],
  ["/v3/watch", '{"create_request":7}', 500],
  ["/v3/lease/keepalive", '{"ID":1}', 200],
  ["/v3/kv/range", '{"key":"YQ=="}', 200],
  ["/v3/kv/range", '{"key":7}', 400],
])("so is garbage after a message: %s %s", async (path, message, status) => {
  const headers = [`Content-Length: ${message.length + 8 * MiB}`];
  expect(await statusAfter("POST", path, headers, [Buffer.from(message), ...zeros(8)])).toBe(status);
});

it("a client that leaves its body open gets the refusal, too", async () => {
  expect(await statusAfter("POST", "/v3/watch", ["Transfer-Encoding: chunked"], [Buffer.from("1\r\nx\r\n")])).toBe(500);
});

it("holds nothing of them in memory", async ({ skip }) => {
  skip(!existsSync("/proc/self"));
  const residentMiB = (): number =>
    Number(/^VmRSS:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${synod.pid}/status`, "utf8"))?.[1]) / 1024;
  const before = residentMiB();
  await Promise.all(Array.from({ length: 4 }, async () => statusAfter("PUT", "/kv/state", length(64), zeros(64))));
  // All of them together have 256 MiB.
  expect(residentMiB() - before).toBeLessThan(128);
});

it("the connection of a refused WebSocket ends while its replica stays awake", async () => {
  const write = async (): Promise<string> => (await fetch(`${synod.url}/kv/a`, { method: "PUT", body: "1" })).text();
  for (let n = 0; n < 3; n += 1) await write();
  await fetch(`${synod.url}/v3/kv/compaction`, { method: "POST", body: '{"revision":4}' });
  let code: number | null = null;
  new WebSocket(`${synod.url.replace("http", "ws")}/watch?revision=2`).onclose = (event) => (code = event.code);
  await expect.poll(async () => write().then(() => code), { interval: 250 }).toBe(4410);
});
