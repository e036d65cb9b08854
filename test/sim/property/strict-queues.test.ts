/** An operator changes the push settings of a queue at random, while late reports of marked responses arrive. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import type { Push } from "../../../src/store/jobs/storage/record.ts";
import { Jobs } from "../../support/store/job-driver.ts";

const [served, plain] = ["https://app.test/serve", "https://app.test/plain"];

const anyPush = fc.record(
  {
    url: fc.constantFrom(served, plain),
    headers: fc.constant({}),
    timeoutMs: fc.integer({ min: 1, max: 9 }),
    strict: fc.boolean(),
  },
  { requiredKeys: ["url", "headers", "timeoutMs"], noNullPrototype: true },
);
const anyEvents = fc.array(fc.oneof(fc.constant("marked" as const), fc.option(anyPush)), { minLength: 10 });

it("[J75] a marked response makes only its own URL strict, and overrules no operator", async () => {
  await fc.assert(
    fc.property(anyEvents, (events) => {
      const jobs = new Jobs();
      let wanted: Push | null = null;
      let isMarked = false;
      for (const event of events) {
        isMarked = event === "marked";
        if (event === "marked") {
          jobs.answer({ type: "queue", command: { type: "makeStrict", queue: jobs.queue, url: served } }, "changed");
        } else {
          jobs.update({ push: event });
          wanted = event;
        }
        const expected = isMarked && wanted?.url === served ? { strict: true, ...wanted } : wanted;
        expect(jobs.store.queue(jobs.queue).settings.push, "a replica has overruled an operator").toEqual(expected);
      }
    }),
    { numRuns: 30 },
  );
});
