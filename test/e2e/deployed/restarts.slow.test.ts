/**
 * Restarts the real objects under running handlers. The queues have `attempts: 1`, and a lease that is longer than the
 * test. So a job or a queue that waits for the end of a lease fails the test, and no time needs to be measured.
 */
import { createRequire } from "node:module";
import { describe, expect, it } from "vitest";
import { sources, useApp } from "./app.ts";

type Seen = Readonly<Record<"started" | "finished" | "failed", readonly string[]>>;
const queues = ["ignores", "logs", "spreads", "obeys", "counts"];

const workerd = createRequire(import.meta.url)("workerd") as { readonly compatibilityDate: string };
/** With this flag, the caller's disposal of an RPC call cancels the call. Cloudflare plans to make that the default. */
const newest = { compatibilityDate: workerd.compatibilityDate, compatibilityFlags: ["rpc_dispose_cancels_call"] };
const apps = [
  ...sources.map((source) => ({ title: source, source, compatibility: {} })),
  ...sources.map((source) => ({ title: `${source} and the newest behaviour`, source, compatibility: newest })),
];

describe.each(apps)("an app with $title", ({ source, compatibility }) => {
  const app = useApp(source, { keepsLogs: true, compatibility });
  const seen = async (): Promise<Seen> => (await app.ask("/seen")) as Seen;

  it("[J71] [J72] [J73] runs each handler once across ten restarts", async () => {
    const synod = app.client("shop-steady");
    const ids: string[] = [];
    const add = async (queue: string, ms: number): Promise<number> => ids.push((await synod.enqueue(queue, ms)).id);
    const addNine = async (queue: string): Promise<void> => {
      for (let round = 0; round < 3; round += 1) await Promise.all([0, 5, 400].map(async (ms) => add(queue, ms)));
    };
    for (let restarts = 0; restarts < 10; restarts += 1) {
      // Each restart meets jobs that are being added, that start, that run and that end.
      const added = Promise.all(queues.map(addNine));
      const haveStarted = async (): Promise<boolean> => {
        const { started } = await seen();
        return queues.every((queue) => started.filter((id) => id.startsWith(queue)).length > 9 * restarts + 2);
      };
      await expect.poll(haveStarted, { interval: 25 }).toBe(true);
      expect(await app.ask("/restart/shop-steady")).toBe(6);
      await added;
    }
    const countOf = (queue: string): number => ids.filter((id) => id.startsWith(queue)).length;
    for (const queue of queues) {
      await expect
        .poll(async () => (await synod.queue(queue).get()).jobs, { interval: 200 })
        .toMatchObject({ waiting: 0, running: 0, dead: 0, done: countOf(queue) });
    }
    const { started, finished, failed } = await seen();
    expect([started.toSorted(), finished.toSorted(), failed]).toEqual([ids.toSorted(), ids.toSorted(), []]);
    expect((await synod.get("counted"))?.text()).toBe(String(countOf("counts")));
    await expect
      .poll(async () => app.keptLogs())
      .toContainEqual(["working on", expect.objectContaining({ attempt: 1 })]);
  });

  // This waits 20 s for the signals to abort, so it runs for one source only.
  it.runIf(source === "Jobs")("[J71] [J93] starts a full queue's long jobs again, and uses no attempt", async () => {
    const [synod, before] = [app.client("shop-full"), (await seen()).started.length];
    const starts = async (): Promise<number> => (await seen()).started.length - before;
    const jobs = await Promise.all(Array.from({ length: 8 }, async () => synod.enqueue("obeys", 500_000)));
    const logging = await synod.enqueue("logs", 22_000);
    await expect.poll(starts).toBe(9);
    await app.ask("/restart/shop-full");
    await expect.poll(starts).toBe(17);
    const again = { state: "running", attempts: 1, uncounted: [{ reason: "released" }] };
    for (const { id } of jobs) expect(await synod.job(id)).toMatchObject(again);
    await expect.poll(async () => synod.job(logging.id)).toMatchObject({ history: [{ state: "done" }] });
  });
});
