/**
 * Tests requests that share a call to a replica, in workerd. Each gets its own answer, even if other clients
 * disconnect, including the one whose request made the call.
 */
import { Agent, request } from "node:http";
import { afterAll, beforeAll, expect, it } from "vitest";
import { servedSynod, type Served } from "../support/served.ts";

let synod: Served;
/** The runtime complains when a request settles another one that was ended with its client. */
const logged: string[] = [];

beforeAll(async () => {
  synod = await servedSynod({ log: (line) => logged.push(line) });
});
afterAll(async () => synod.stop());

interface Answer {
  readonly status: number;
  readonly text: string;
}

/** @param hangsUpAfterMs closes the connection after this time, without reading the answer. */
async function send(method: string, path: string, body?: string, hangsUpAfterMs?: number): Promise<Answer | null> {
  return new Promise((resolve, reject) => {
    const agent = new Agent();
    // Readers and writers are two programs, so their requests also take turns.
    const headers = { "user-agent": method };
    const outgoing = request(`${synod.url}${path}`, { method, agent, headers }, (response) => {
      let text = "";
      response.on("data", (bytes: Buffer) => (text += bytes.toString()));
      response.on("end", () => {
        agent.destroy();
        resolve({ status: response.statusCode ?? 0, text });
      });
      response.on("error", () => resolve(null));
    });
    outgoing.on("error", (error) => (hangsUpAfterMs === undefined ? reject(error) : resolve(null)));
    outgoing.end(body);
    if (hangsUpAfterMs !== undefined) {
      setTimeout(() => {
        outgoing.destroy();
        agent.destroy();
        resolve(null);
      }, hangsUpAfterMs);
    }
  });
}

it("gives each remaining client its own answer", async () => {
  const writes: Promise<void>[] = [];
  for (let round = 0; round < 8; round += 1) {
    for (let client = 0; client < 48; client += 1) {
      const key = `/kv/r${round}-c${client}`;
      const value = `${round}.${client}`;
      const hangsUp = client % 3 === round % 3;
      const work = async (): Promise<void> => {
        const written = await send("PUT", key, value, hangsUp ? (client * 7 + round) % 12 : undefined);
        if (hangsUp) return;
        expect(written?.status).toBe(201);
        expect(JSON.parse(written?.text ?? "")).toMatchObject({ key: `r${round}-c${client}`, version: 1 });
        const [read, local] = await Promise.all([send("GET", key), send("GET", `${key}?consistency=local`)]);
        expect(read).toEqual({ status: 200, text: value });
        expect(local?.status).toBe(200);
      };
      writes.push(work());
    }
    await new Promise((resolve) => setTimeout(resolve, 15));
  }
  await Promise.all(writes);
  // The disconnected clients must not block later requests.
  const later = await Promise.all(Array.from({ length: 32 }, async (_, n) => send("PUT", `/kv/later-${n}`, "x")));
  expect(later.map((answer) => answer?.status)).toEqual(later.map(() => 201));
});

it("never ends a request, because its client has left, while others depend on it", () => {
  expect(logged).toEqual([]);
});

it("settles no watch whose client has left", async () => {
  const leaving = Array.from({ length: 10 }, async () => send("GET", "/watch?prefix=w", undefined, 300));
  await Promise.all(leaving);
  expect((await send("PUT", "/kv/w", "x"))?.status).toBe(201);
  expect(logged).toEqual([]);
});
