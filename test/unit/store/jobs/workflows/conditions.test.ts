/** The retry of a run and the start of a schedule, on the condition that what the client has read still holds. */
import { expect, test } from "vitest";
import { runOfId } from "../../../../../src/store/jobs/workflows/keys.ts";
import { queue, workflow } from "../../../../support/store/workflow-driver.ts";
import { Schedules, target } from "../schedules/driver.ts";

function started() {
  const schedules = new Schedules().at(1_000).define({ only: { queue } });
  schedules.put({ overlap: "replace", target: { ...target, kind: "run", name: workflow } });
  return { schedules, id: schedules.steer("start").last?.id ?? "" };
}

test("[J106] a retry is refused if the run has ended again since the client read it", () => {
  const { schedules, id } = started();
  const run = { workflow, run: runOfId(id)?.run ?? "" };
  const retry = (ifEndedAt: number) => schedules.send({ type: "retry", ...run, from: "only", ifEndedAt })?.verdict;
  schedules.at(2_000).send({ type: "cancel", ...run });
  expect([retry(2_000), retry(2_000)]).toEqual(["changed", "outdated"]);
  schedules.at(3_000).send({ type: "cancel", ...run });
  expect([retry(2_000), retry(3_000)]).toEqual(["outdated", "changed"]);
});

test("[J106] a start cancels only the run that the client has named", () => {
  const { schedules, id } = started();
  const start = (mayCancel: string | null) =>
    schedules.answer({ type: "schedule", command: { type: "start", schedule: "nightly", mayCancel } }, "schedule")
      .verdict;
  expect([start(null), start(id), start(id)]).toEqual(["outdated", "changed", "outdated"]);
  expect(schedules.record?.started).toBe(2);
});
