/** The types of settings are those of the API, and what `get` returns can be passed to `put`. */
import { describe, expect, expectTypeOf, it } from "vitest";
import type { QueueSettings, SynodError } from "../../../src/client/index.ts";
import type { QueueSettingsJson } from "../../../src/client/json-types.ts";
import { createFixture } from "./fixture.ts";

describe("the settings", () => {
  it("of a queue have every field of the API, and can be stored again", async () => {
    type Counts = "queue" | "jobs" | "bytes" | "pending" | "oldestReadyAt" | "pushBackoff" | "handler" | "revision";
    expectTypeOf<keyof QueueSettings>().toEqualTypeOf<
      Exclude<keyof QueueSettingsJson, Counts | "waiting" | "throughput">
    >();
    const queue = (await createFixture()).client.queue("mail");
    await queue.put({ lease: 77, concurrency: 2, push: null });
    await queue.put({ ...(await queue.get()), concurrency: 3 });
    expect(await queue.get()).toMatchObject({ lease: 77, concurrency: 3 });
  });

  it("of a schedule come back with the fields that the type promises", async () => {
    const schedule = (await createFixture()).client.schedule("yearly");
    const stored = await schedule.put({ cron: "0 0 29 2 *", zone: "UTC", jitter: 5, job: { queue: "mail" } });
    const { started, skipped, next } = stored;
    expect([started, skipped, next.length > 0]).toEqual([0, 0, true]);
    await schedule.start();
    const changed = { ...(await schedule.get()), jitter: 9 };
    expect(await schedule.put(changed)).toMatchObject({ cron: stored.cron, jitter: 9, job: { queue: "mail" } });
    for (const mistyped of [
      { jiter: 1 },
      { jitter: "1" },
      { zone: 1 },
      { job: "mail" },
      { job: { qeue: "mail" } },
    ] as readonly object[])
      await expect(schedule.put({ ...changed, ...mistyped })).rejects.toMatchObject({ code: "invalid-argument" });
    await expect(schedule.put({ ...changed, cron: "61 * * * *" })).rejects.toMatchObject({ code: "invalid-body" });
    await expect(schedule.put({ every: 5, job: { queue: "mail" }, paused: true } as typeof changed)).rejects.toThrow(
      "paused",
    );
  });

  it("of a workflow can be stored again, and a cycle gets the server's code", async () => {
    const workflow = (await createFixture()).client.workflow("film");
    await workflow.put({ cut: { queue: "cut" } });
    const { steps } = await workflow.get();
    await workflow.put(steps);
    expect((await workflow.get()).steps).toEqual(steps);
    const cycle = { cut: { queue: "cut", after: ["cut"] } };
    await expect(workflow.put(cycle)).rejects.toMatchObject({ code: "invalid-body", outcome: "not-applied" });
  });

  it.each(["price", "quotes", "must be a number"])(
    "of a step called %s get a code that ignores its name",
    async (name) => {
      const { client } = await createFixture();
      const codeOf = async (step: unknown): Promise<unknown> =>
        client
          .workflow("offer")
          .put({ [name.replaceAll(" ", "-")]: step as never })
          .catch(({ code }: SynodError) => code);
      const wrong = [{ queue: "no such name!" }, { queue: "a", after: [name] }, { sleep: -1 }];
      const mistyped = [{ queue: 1 }, { queue: "a", after: "b" }, { queue: "a", colour: "blue" }, { sleep: "5" }];
      expect(await Promise.all(wrong.map(codeOf))).toEqual(wrong.map(() => "invalid-body"));
      expect(await Promise.all(mistyped.map(codeOf))).toEqual(mistyped.map(() => "invalid-argument"));
    },
  );
});
