/** What the console announces after a change of jobs, for responses that a browser's test cannot cause at will. */
import { expect, it } from "vitest";
import { bulkRetryText, cancellationText, restartText } from "../../../console/views/jobs/confirmations.ts";

it("counts the retried jobs only once the retry has finished", () => {
  expect(bulkRetryText({ queue: "mail", jobs: 1_200, finished: true }, 1_200)).toBe("1,200 jobs will run again");
  expect(bulkRetryText({ queue: "mail", jobs: 1_200, finished: false }, 1_200)).toMatch(
    /^The retry continues.*leaves out/,
  );
});

it("does not call a job ready that keeps its delay, or that no longer waits", () => {
  expect(restartText({ id: "mail:1-0", state: "waiting" }, "is ready")).toBe("The job is ready");
  expect(restartText({ id: "mail:1-0", state: "waiting", readyAt: 1 }, "is ready")).toBe(
    "The job waits, and keeps its delay",
  );
  expect(restartText({ id: "mail:1-0", state: "done" }, "is ready")).toBe("The job is done");
});

it("does not call a run cancelled that had ended before", () => {
  expect(cancellationText("run", "cancelled")).toBe("The run is cancelled");
  expect(cancellationText("run", "failed")).toBe("Nothing was cancelled: the run has failed");
});
