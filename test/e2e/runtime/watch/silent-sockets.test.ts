/** WebSockets that acknowledge nothing, or late, while the buffer that they share with other watches is full. */
import { evictDurableObject } from "cloudflare:test";
import { beforeEach, expect, it, onTestFinished } from "vitest";
import { lower } from "../../../support/lower-limits.ts";
import { freshNamespace, put } from "../../../runtime/api.ts";
import { replicaOf, Socket, type Message } from "../../../runtime/watching.ts";

/** Two of these values fill the common part of the buffer, and one fills its reserve. */
const large = "x".repeat(10_000);

// Each answer counts as prompt, however busy the machine is. Some tests lower these limits again. Only `onTestFinished`
// restores them in the reverse order, so that later files get the real ones.
beforeEach(() =>
  onTestFinished(lower({ watchAllUnackedBytes: 15_000, watchReserveBytes: 5_000, watchPromptMs: 600_000 })),
);

async function open(ns: string, key: string, count: number): Promise<readonly Socket[]> {
  const sockets: Socket[] = [];
  while (sockets.length < count) sockets.push(await Socket.open(ns, `?key=${key}`));
  return sockets;
}

/** Acknowledges messages, as the manual's client does, until one has events. */
async function nextEvents(socket: Socket): Promise<readonly Message[]> {
  for (;;) {
    const { events } = await socket.events();
    if (events.length > 0) return events;
  }
}

const countOfEvents = async (socket: Socket): Promise<number> => ((await socket.next())["events"] as unknown[]).length;

it("[N8] a watch gets small and large changes while silent ones fill the buffer, and these get no more", async () => {
  const ns = freshNamespace();
  const silent = await open(ns, "a", 6);
  const [sameKey, otherKey] = [await Socket.open(ns, "?key=a"), await Socket.open(ns, "?key=b")];

  for (const version of [1, 2]) {
    await put(`${ns}/kv/a`, large);
    expect(await nextEvents(sameKey)).toMatchObject([{ version }]);
    await put(`${ns}/kv/b`, "small");
    expect(await otherKey.events()).toMatchObject({ events: [{ version }] });
    expect(await otherKey.progress()).toMatchObject({ type: "progress", confirmed: true });
    if (version === 1) await evictDurableObject(replicaOf(ns));
  }

  expect(await Promise.all(silent.map(countOfEvents))).toEqual([1, 1, 0, 0, 0, 0]);
  expect(silent.map(({ pending }) => pending)).toEqual([0, 0, 0, 0, 0, 0]);
});

it("[N8] clients that acknowledge late lose nothing, and leave the reserve to prompt ones", async () => {
  onTestFinished(lower({ watchPromptMs: -1 }));
  const ns = freshNamespace();
  const slow = await open(ns, "a", 5);
  await put(`${ns}/kv/a`, large);
  const last = slow.at(-1) as Socket;
  for (let probes = 0; probes < 2; probes += 1) expect(await last.events()).toMatchObject({ events: [], next: "2" });

  for (const events of await Promise.all(slow.map(nextEvents))) expect(events).toMatchObject([{ value: large }]);
});

it("[N8] a watch that waits for the reserve is not confirmed, and goes on when the silent ones end", async () => {
  const ns = freshNamespace();
  const silent = await open(ns, "a", 2);
  const [freezes, healthy] = [await Socket.open(ns, "?key=a"), await Socket.open(ns, "?key=a")];
  await put(`${ns}/kv/a`, large);
  await freezes.events();
  expect(await countOfEvents(freezes)).toBe(1);
  expect(await healthy.events()).toMatchObject({ events: [] });
  expect(await healthy.progress()).toEqual({ type: "progress", revision: 2, next: "2", confirmed: false });

  for (const { socket } of silent) socket.close(1000);
  expect(await nextEvents(healthy)).toMatchObject([{ value: large }]);
  expect(await healthy.progress()).toMatchObject({ next: "3", confirmed: true });
});

it("[N8] clients that freeze right after their probes leave a part of the reserve to other keys", async () => {
  onTestFinished(lower({ watchReserveBytes: 15_000 }));
  const ns = freshNamespace();
  await open(ns, "a", 2);
  const [freezing, otherKey] = [await open(ns, "a", 3), await Socket.open(ns, "?key=b")];
  await put(`${ns}/kv/a`, large);
  for (const socket of freezing) expect(await socket.events()).toMatchObject({ events: [] });
  expect(await freezing.at(-1)?.progress()).toMatchObject({ type: "progress", confirmed: false });

  // The second change shows that an acknowledgement frees the query's part.
  for (const version of [1, 2]) {
    await put(`${ns}/kv/b`, large);
    expect(await nextEvents(otherKey)).toMatchObject([{ version }]);
  }
  // The first one has its page. None has been closed to make room.
  expect(freezing.map(({ pending }) => pending)).toEqual([1, 0, 0]);
});

it.each([
  ["closes the sockets that hold a full buffer, although they have no further events", 2, "error"],
  ["keeps a silent socket that delays no other", 1, "progress"],
])("[N8] when their time is up, a replica %s", async (_, count, type) => {
  const ns = freshNamespace();
  const silent = await open(ns, "a", count);
  await put(`${ns}/kv/a`, large);
  for (const socket of silent) await socket.next();

  onTestFinished(lower({ watchBehindMs: -1 }));
  await put(`${ns}/kv/b`, "small");
  for (const socket of silent) {
    if (type === "progress") socket.send({ type });
    expect(await socket.next()).toMatchObject({ type });
  }
});
