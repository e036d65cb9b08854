/** Tests the requests that the methods of workflows, runs and schedules send. */
import { expect, test } from "vitest";
import type { Synod } from "../../../src/client/index.ts";
import { broken, scripted, useVirtualTime, within } from "./scripted-server.ts";

useVirtualTime();

const steps = { only: { queue: "q" } };
const every = { every: 90, job: { queue: "q" } };
const started = { key: "k", group: "g", priority: 7, deadline: 60 };
const { signal } = new AbortController();

test.each<[string, (synod: Synod) => Promise<unknown>, unknown]>([
  ["PUT /workflows/w", async (synod) => synod.workflow("w").put(steps, { deadline: 60 }), { steps, deadline: 60 }],
  [
    "POST /workflows/w/runs",
    async (synod) => synod.workflow("w").start(1, { ...started, signal }),
    { ...started, input: 1 },
  ],
  ["DELETE /workflows/w", async (synod) => synod.workflow("w").delete(), undefined],
  ["POST /runs/w:1-0/events/ok", async (synod) => synod.run("w:1-0").send("ok", 2), { data: 2 }],
  ["POST /runs/w:1-0/retry", async (synod) => synod.run("w:1-0").retry({ from: "only" }), { from: "only" }],
  ["POST /runs/w:1-0/retry", async (synod) => synod.run("w:1-0").retry({ force: true }), { force: true }],
  ["DELETE /runs/w:1-0", async (synod) => synod.run("w:1-0").cancel(), undefined],
  ["DELETE /runs/w:1-0?clean-up=true", async (synod) => synod.run("w:1-0").cancel({ cleanUp: true }), undefined],
  ["DELETE /runs/w:1-0?clean-up=false", async (synod) => synod.run("w:1-0").cancel({ cleanUp: false }), undefined],
  ["PUT /schedules/s", async (synod) => synod.schedule("s").put(every), every],
  ["POST /schedules/s/pause", async (synod) => synod.schedule("s").pause(), undefined],
  ["POST /schedules/s/resume", async (synod) => synod.schedule("s").resume(), undefined],
  ["POST /schedules/s/start", async (synod) => synod.schedule("s").start(), undefined],
  ["DELETE /schedules/s", async (synod) => synod.schedule("s").delete(), undefined],
])("%s is repeated under the same idempotency key when its response is lost", async (line, call, body) => {
  const server = scripted(broken, () => ({ id: "w:1-0" }));
  expect(await within(5000, call(server.client))).toMatchObject({ id: "w:1-0" });
  const key = server.requests[0]?.key ?? "a key";
  expect(server.requests.map((one) => [one.line, one.body, one.key])).toEqual(Array(2).fill([line, body, key]));
});

test.each<[string, string, (synod: Synod) => AsyncIterable<unknown>]>([
  ["/workflows?", "workflows", (synod) => synod.workflows()],
  ["/schedules?", "schedules", (synod) => synod.schedules()],
  ["/workflows/w/runs?state=running&", "runs", (synod) => synod.workflow("w").runs()],
  ["/workflows/w/runs?state=failed&", "runs", (synod) => synod.workflow("w").runs({ state: "failed" })],
  ["/runs/w:1-0/steps/a?", "parts", (synod) => synod.run("w:1-0").parts("a")],
])("%s is read page by page", async (path, field, list) => {
  const server = scripted((_, count) => ({ [field]: [count], cursor: count === 1 ? "c" : null, revision: 1 }));
  const elements: unknown[] = [];
  for await (const element of list(server.client)) elements.push(element);
  expect([elements, server.lines]).toEqual([
    [1, 2],
    [`GET ${path}`, `GET ${path}cursor=c`],
  ]);
});

test("an option of the wrong type is refused before anything is sent", async () => {
  const { client, requests } = scripted(broken);
  const wrong = { signal: 1 } as object;
  const [workflow, run, schedule] = [client.workflow("w"), client.run("w:1-0"), client.schedule("s")];
  const calls = [
    ...[
      workflow.put(steps, wrong),
      workflow.start(1, wrong),
      workflow.runs(wrong).next(),
      client.workflows(wrong).next(),
    ],
    ...[run.get(wrong), run.ended(wrong), run.retry(wrong), schedule.get(wrong), schedule.pause(wrong)],
  ];
  await Promise.all(calls.map(async (call) => expect(call).rejects.toThrow("signal must be")));
  expect(requests).toEqual([]);
});
