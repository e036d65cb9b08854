/** Tests `/watch` over WebSockets while the nearest replica hangs or is cut off. */
import { runInDurableObject } from "cloudflare:test";
import { expect, it, onTestFinished, vi } from "vitest";
import { limits } from "../../../../src/support/limits.ts";
import { ReplicaExecutor } from "../../../../workers/objects/replica/replica-executor.ts";
import { freshNamespace, put } from "../../../runtime/api.ts";
import { replicaOf, Socket } from "../../../runtime/watching.ts";

/** Holds back all events of the nearest replica. @returns a function that lets it continue. */
async function hang(ns: string): Promise<() => Promise<void>> {
  let state: "asked" | "hanging" | "over" = "asked";
  const ended = runInDurableObject(replicaOf(ns), async (_, ctx) =>
    ctx.blockConcurrencyWhile(async () => {
      state = "hanging";
      while (state === "hanging") await scheduler.wait(10);
    }),
  );
  await expect.poll(() => state).toBe("hanging");
  const resume = async (): Promise<void> => {
    state = "over";
    await ended;
  };
  onTestFinished(resume);
  return resume;
}

const socketsAtNearest = async (ns: string): Promise<number> =>
  runInDurableObject(replicaOf(ns), (_, ctx) => ctx.getWebSockets().length);

it.each([
  ["now", ""],
  ["a position", "?place=3"],
])("[L32] a socket from %s opens at the next replica, and none stays at the late one", async (_, query) => {
  const ns = freshNamespace();
  await put(`${ns}/kv/a`, "1");
  // A gateway that waited this long would fail the test by its timeout, however fast the machine is.
  const longest = vi.spyOn(limits.gateway, "hedgeMs", "get").mockReturnValue(600_000 as never);
  onTestFinished(() => longest.mockRestore());
  const resume = await hang(ns);
  const socket = await Socket.open(ns, query);
  await put(`${ns}/kv/a`, "2");
  expect(await socket.events()).toMatchObject({ events: [{ value: "2" }] });
  await resume();
  await expect.poll(async () => socketsAtNearest(ns)).toBe(0);
  socket.socket.close();
});

it("[N3] a client whose `progress` gets no answer continues on a new socket, and misses nothing", async () => {
  const ns = freshNamespace();
  const first = await Socket.open(ns);
  await put(`${ns}/kv/a`, "1");
  const { next } = await first.events();
  const resume = await hang(ns);
  // The runtime answers a ping, so a ping cannot reveal the hang.
  first.socket.send("ping");
  expect(await first.nextText()).toBe("pong");
  first.send({ type: "progress" });
  await put(`${ns}/kv/a`, "2");
  const second = await Socket.open(ns, `?place=${next}`);
  expect(await second.events()).toMatchObject({ events: [{ value: "2" }] });
  expect(first.pending).toBe(0);
  await resume();
  for (const { socket } of [first, second]) socket.close();
});

/** Makes these replicas report a cut. `sim/gray/cuts.test.ts` tests how a replica notices one. */
function reportCut(regions: readonly string[]): void {
  const cut = vi.spyOn(ReplicaExecutor.prototype, "isCutOff", "get").mockImplementation(function (
    this: ReplicaExecutor,
  ) {
    return regions.includes(this.running?.row.region ?? "");
  });
  onTestFinished(() => cut.mockRestore());
}

it("[L42] a new socket avoids a replica that is cut off", async () => {
  const ns = freshNamespace();
  await put(`${ns}/kv/a`, "1");
  // A busy machine may need longer for the next replica.
  const delay = vi.spyOn(limits.watches, "cutOffSocketMs", "get").mockReturnValue(10_000 as never);
  onTestFinished(() => delay.mockRestore());
  reportCut(["wnam"]);
  const socket = await Socket.open(ns, "?place=2");
  expect(await socketsAtNearest(ns)).toBe(0);
  expect(await socket.events()).toMatchObject({ events: [{ value: "1" }] });
  socket.socket.close();
});

it("[L42] a socket still opens if all replicas are cut off", async () => {
  const ns = freshNamespace();
  await put(`${ns}/kv/a`, "1");
  reportCut(["wnam", "enam", "weur"]);
  const socket = await Socket.open(ns, "?place=2");
  expect(await socket.events()).toMatchObject({ events: [{ value: "1" }] });
  socket.socket.close();
});

it("[L35] a paused replica closes its sockets, and new ones open at the next replica", async () => {
  const ns = freshNamespace();
  const starts = vi.spyOn(ReplicaExecutor.prototype, "ensureStarted");
  const delay = vi.spyOn(limits.watches, "cutOffSocketMs", "get").mockReturnValue(10_000 as never);
  onTestFinished(() => [starts, delay].forEach((spy) => spy.mockRestore()));
  await put(`${ns}/kv/a`, "1");
  // On a busy machine, a socket may open at another replica.
  while ((await socketsAtNearest(ns)) === 0) await Socket.open(ns);
  // `unit/replica/sync/paused.test.ts` tests when a replica pauses.
  for (const { running } of new Set(starts.mock.contexts as readonly ReplicaExecutor[])) {
    if (running?.row.region === "wnam") vi.spyOn(running.core, "isPaused", "get").mockReturnValue(true);
  }
  await put(`${ns}/kv/a`, "2");
  await expect.poll(async () => socketsAtNearest(ns)).toBe(0);
  const socket = await Socket.open(ns, "?place=4");
  await put(`${ns}/kv/a`, "3");
  expect(await socket.events()).toMatchObject({ events: [{ value: "3" }] });
  socket.socket.close();
});
