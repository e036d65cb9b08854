/** The connection of a `/watch` WebSocket on a local server ends when Synod closes the socket. */
import { afterAll, beforeAll, expect, it } from "vitest";
import { limits } from "../../../src/support/limits.ts";
import { servedSynod, type Served } from "../../support/served.ts";

let synod: Served;
beforeAll(async () => {
  synod = await servedSynod();
});
afterAll(async () => synod.stop());

const write = async (key: string): Promise<string> =>
  (await fetch(`${synod.url}/kv/${key}`, { method: "PUT", body: "1" })).text();

/** Node reports `close` only when the server has ended the TCP connection. */
async function watch(key: string) {
  const socket = new WebSocket(`${synod.url.replace("http", "ws")}/watch?key=${key}`);
  const client = { socket, messages: [] as string[], code: null as number | null };
  socket.onmessage = ({ data }) => client.messages.push(String(data));
  socket.onclose = ({ code }) => (client.code = code);
  await expect.poll(() => client.messages.length).toBe(1);
  return client;
}

it("ends the connection of a client that never sent a message", async () => {
  const client = await watch("silent");
  await expect
    .poll(async () => write("silent").then(() => client.messages.at(-1)), { interval: 200 })
    .toContain('"error"');
  // These round trips take longer than the close frames, on a busy machine too.
  for (let n = 0; n < 20; n += 1) await write("other");
  expect(client.code).toBe(4408);
});

it("answers messages in their order, and refuses binary ones", async () => {
  const client = await watch("order");
  for (const message of ['{"type":"progress"}', "ping", new Uint8Array(1)]) client.socket.send(message);
  await expect.poll(() => client.code).toBe(1003);
  expect(client.messages.slice(1)).toEqual([
    expect.stringContaining("progress"),
    "pong",
    expect.stringContaining("error"),
  ]);
});

it("disconnects a client that asks faster than the replica answers", async () => {
  const client = await watch("flood");
  for (let n = 0; n < 20 * limits.watches.watchWaitingMessages; n += 1) client.socket.send('{"type":"progress"}');
  await expect.poll(() => client.code).toBe(1008);
});
