/**
 * Tests more WebSockets than a replica notifies in the step that applies a write. They get their events after the
 * write's answer, with the same guarantees.
 */
import { evictDurableObject, runInDurableObject } from "cloudflare:test";
import { afterEach, expect, it, vi } from "vitest";
import { limits } from "../../../../src/support/limits.ts";
import type { Window } from "../../../../workers/objects/replica/watches/watch-window.ts";
import { freshNamespace, postJson, put } from "../../../runtime/api.ts";
import { replicaOf, Socket, type Message } from "../../../runtime/watching.ts";

const valuesIn = ({ events }: Message): readonly unknown[] => (events as readonly Message[]).map(({ value }) => value);

/** Opens one socket more than a step notifies. */
async function crowd(ns: string): Promise<readonly Socket[]> {
  const sockets: Socket[] = [];
  for (let n = 0; n <= limits.watches.watchSocketsNotifiedAtOnce; n += 1) sockets.push(await Socket.open(ns, "?key=a"));
  return sockets;
}

/** Drops the timers that send events, and counts them. Other timers keep running, because a write may need them. */
function dropEventTimers(): { count: number } {
  const dropped = { count: 0 };
  const real = setTimeout;
  vi.stubGlobal("setTimeout", (callback: () => void, ms?: number) => {
    if (!String(callback).includes("#sendEvents")) return real(callback, ms);
    dropped.count += 1;
    return 0;
  });
  return dropped;
}

afterEach(() => void vi.unstubAllGlobals());

it("[N1] [N2] tells each of many every write, one after the other, and each once", async () => {
  const ns = freshNamespace();
  const sockets = await crowd(ns);
  for (const value of ["1", "2", "3"]) {
    await put(`${ns}/kv/a`, value);
    for (const socket of sockets) expect(valuesIn(await socket.events())).toEqual([value]);
  }
  for (const socket of sockets) expect(await socket.progress()).toMatchObject({ type: "progress", next: "5" });
});

it("[N1] [N3] repeats no event after hibernation, acknowledged or not", async () => {
  const ns = freshNamespace();
  const sockets = await crowd(ns);
  await put(`${ns}/kv/a`, "1");
  for (const socket of sockets) expect(valuesIn(await socket.next())).toEqual(["1"]);
  await evictDurableObject(replicaOf(ns));
  await put(`${ns}/kv/a`, "2");
  for (const socket of sockets) expect(valuesIn(await socket.next())).toEqual(["2"]);
});

it("stores the positions of idle sockets after many other writes", async () => {
  const ns = freshNamespace();
  await crowd(ns);
  const operations = Array.from({ length: limits.watches.watchPositionRevisions + 2 }, (_, at) => ({
    put: { key: `b${at}`, value: "" },
  }));
  expect((await postJson(`${ns}/batch`, { operations })).status).toBe(200);
  const oldest = async (): Promise<number> =>
    runInDurableObject(replicaOf(ns), (_, state) =>
      Math.min(...state.getWebSockets().map((socket) => (socket.deserializeAttachment() as Window).next.revision)),
    );
  await expect.poll(oldest, { timeout: 30_000 }).toBe(operations.length + 2);
});

it("[N6] keeps an idle socket whose pass comes after a compaction", async () => {
  const ns = freshNamespace();
  const last = (await crowd(ns)).at(-1) as Socket;
  await put(`${ns}/kv/a`, "1");
  await last.events();
  dropEventTimers();
  for (const value of ["1", "2"]) await put(`${ns}/kv/b`, value);
  expect((await postJson(`${ns}/v3/kv/compaction`, { revision: 4 })).status).toBe(200);
  expect(await last.progress()).toMatchObject({ type: "progress", next: "5" });
});

it("[N2] finds the sockets of keys that were written in any order", async () => {
  const ns = freshNamespace();
  const socket = await Socket.open(ns, "?key=a");
  await put(`${ns}/kv/z`, "1");
  const operations = ["z", "y", "a"].map((key) => ({ put: { key, value: key } }));
  await postJson(`${ns}/batch`, { operations });
  expect(await socket.progress()).toMatchObject({ type: "events", events: [{ key: "a" }] });
});

it("[N4] reports progress only after the events that wait for their timer", async () => {
  const ns = freshNamespace();
  const sockets = await crowd(ns);
  const last = sockets.at(-1) as Socket;
  const dropped = dropEventTimers();
  await put(`${ns}/kv/a`, "1");
  expect(await last.progress()).toMatchObject({ type: "events", next: "3" });
  expect(await last.next()).toMatchObject({ type: "progress", revision: 2, next: "3", confirmed: true });
  expect(dropped.count).toBe(1);
});
