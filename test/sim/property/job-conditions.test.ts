/** A client reads a run or a schedule, others change it, and the client then acts on the condition of what it has read. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import type { ScheduleCommand } from "../../../src/store/jobs/schedules/commands.ts";
import { scheduleCodec } from "../../../src/store/jobs/schedules/record.ts";
import { runOfId } from "../../../src/store/jobs/workflows/keys.ts";
import { Flows, queue, workflow } from "../../support/store/workflow-driver.ts";

const schedule = "nightly";
const target = { ...scheduleCodec.defaults.target, kind: "run", name: workflow } as const;
const settings = { cron: "@yearly", zone: "UTC", missed: "latest", overlap: "replace", jitterMs: 0, target } as const;
const histories = fc.array(fc.constantFrom("read", "cancel", "other", "own"), { minLength: 8, maxLength: 20 });

function started() {
  const flows = new Flows().define({ only: { queue } });
  const steer = (command: ScheduleCommand) => flows.answer({ type: "schedule", command }, "schedule");
  steer({ type: "set", schedule, settings });
  return { flows, steer, id: steer({ type: "start", schedule }).last?.id ?? "" };
}

const runOf = (id: string) => ({ workflow, run: runOfId(id)?.run ?? "" });

it("[J106] a retry on a condition happens exactly if nobody has retried the run since the read", async () => {
  const check = fc.property(histories, (history) => {
    const { flows, id } = started();
    const retry = { type: "retry", ...runOf(id), from: "only" } as const;
    let [endedAt, seen] = [0, 0];
    for (const event of history) {
      flows.now += 1_000;
      if (event === "read") seen = endedAt;
      if (event === "cancel" && flows.send({ type: "cancel", ...runOf(id) })?.verdict === "changed")
        endedAt = flows.now;
      if (event === "other" && flows.send(retry)?.verdict === "changed") endedAt = 0;
      if (event !== "own" || seen === 0) continue;
      expect(flows.send({ ...retry, ifEndedAt: seen })?.verdict).toBe(seen === endedAt ? "changed" : "outdated");
      if (seen === endedAt) endedAt = 0;
    }
  });
  await fc.assert(check, { numRuns: 60 });
});

it("[J106] a start on a condition happens exactly if it cancels no other run than the one that was read", async () => {
  const check = fc.property(histories, (history) => {
    const { flows, steer, id } = started();
    let running: string | null = id;
    let seen: string | null = null;
    for (const event of history) {
      if (event === "read") seen = running;
      else if (event === "cancel") {
        if (running !== null) flows.send({ type: "cancel", ...runOf(running) });
        running = null;
      } else {
        const isRefused: boolean = event === "own" && running !== null && running !== seen;
        const { verdict, last } = steer({ type: "start", schedule, ...(event === "own" && { mayCancel: seen }) });
        expect([verdict, last?.id === running]).toEqual([isRefused ? "outdated" : "changed", isRefused]);
        running = last?.id ?? null;
      }
    }
  });
  await fc.assert(check, { numRuns: 60 });
});
