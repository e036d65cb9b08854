/** The library's attempts in the Workers runtime, whose own functions use a signal unseen. */
import { expect, it } from "vitest";
import { Synod, type RunningJob } from "../../../../src/client/index.ts";
import { Attempt } from "../../../../src/client/jobs/attempt.ts";
import { transportKey } from "../../../../src/client/jobs/jobs-client.ts";
import { released } from "../../../../src/client/jobs/outcome.ts";
import { WorkerRequests } from "../../../../src/client/jobs/worker-requests.ts";
import { webUses } from "../../../support/signal-uses.ts";

const data = { run: "w:1-0", step: "charge", input: null, results: {} };
const step = { id: "charge:2-0", token: 3, attempt: 1, data, checkpoint: null };

type Case = [title: string, use: (job: RunningJob) => unknown, outcome: string];

it.each<Case>([
  ["ignores its job", () => undefined, "done"],
  ["logs its job", (job) => [console.debug(job), JSON.stringify(job)], "done"],
  ["swallows an abort", async ({ signal }) => scheduler.wait(60_000, { signal }).catch(() => undefined), "released"],
  ...Object.entries(webUses).map(([name, use]): Case => [
    `stops through ${name}`,
    async ({ signal }) => use(signal).catch(() => undefined),
    "released",
  ]),
])("[G9] a cancelled step that %s", async (_, use, type) => {
  // The attempt ends before its first request.
  const transport = new Synod({ url: "http://127.0.0.1", namespace: "shop", token: "unused" })[transportKey];
  const requests = new WorkerRequests(transport, "charge");
  const attempt = new Attempt(
    step,
    { lease: 30 },
    { transport, requests, onError: console.error, onFailure: undefined },
  );
  const ran = attempt.run(async (job) => {
    await use(job);
    return "charged";
  });
  attempt.interrupt(released);
  expect(await ran).toMatchObject({ type });
});
