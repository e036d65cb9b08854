/**
 * Restarts the real objects under running handlers. The queues have `attempts: 1`, and a lease that is longer than the
 * test. So a job or a queue that waits for the end of a lease fails the test, and no time needs to be measured.
 */
import { describe, expect, it } from "vitest";
import { sources, useApp } from "./app.ts";

type Seen = Readonly<Record<"started" | "finished" | "failed", readonly string[]>>;
const queues = ["ignores", "obeys", "counts"];

describe.each(sources)("an app with %s", (source) => {
  const app = useApp(source);
  const seen = async (): Promise<Seen> => (await app.ask("/seen")) as Seen;

  it("[J71] [J72] [J73] finishes each job once across ten restarts", async () => {
    const synod = app.client("shop-steady");
    const ids: string[] = [];
    const add = async (queue: string, ms: number): Promise<number> => ids.push((await synod.enqueue(queue, ms)).id);
    const adding = new AbortController();
    const added = queues.map(async (queue) => {
      while (!adding.signal.aborted) await Promise.all([0, 5, 150].map(async (ms) => add(queue, ms)));
    });
    try {
      for (let restarts = 0; restarts < 10; restarts += 1) {
        const before = (await seen()).started.length;
        const startedSince = async (): Promise<boolean> => {
          const started = (await seen()).started.slice(before);
          return queues.every((queue) => started.filter((id) => id.startsWith(queue)).length > 8);
        };
        await expect.poll(startedSince, { interval: 10 }).toBe(true);
        expect(await app.ask("/restart/shop-steady")).toBe(6);
      }
    } finally {
      adding.abort();
      await Promise.all(added);
    }
    const countOf = (queue: string): number => ids.filter((id) => id.startsWith(queue)).length;
    for (const queue of queues) {
      await expect
        .poll(async () => (await synod.queue(queue).get()).jobs, { interval: 200 })
        .toMatchObject({ waiting: 0, running: 0, dead: 0, done: countOf(queue) });
    }
    const { started, finished, failed } = await seen();
    expect([finished.toSorted(), failed]).toEqual([ids.toSorted(), []]);
    expect((await synod.get("counted"))?.text()).toBe(String(countOf("counts")));
    expect(started.filter((id) => !id.startsWith("obeys"))).toHaveLength(ids.length - countOf("obeys"));
  });

  it("[J71] starts the jobs of a full queue again without a request, and uses no attempt", async () => {
    const [synod, before] = [app.client("shop-full"), (await seen()).started.length];
    const starts = async (): Promise<number> => (await seen()).started.length - before;
    const jobs = await Promise.all(Array.from({ length: 8 }, async () => synod.enqueue("obeys", 500_000)));
    await expect.poll(starts).toBe(8);
    await app.ask("/restart/shop-full");
    await expect.poll(starts).toBe(16);
    for (const { id } of jobs)
      expect(await synod.job(id)).toMatchObject({ state: "running", attempts: 1, history: [{ state: "running" }] });
  });
});
