/** The requests that the methods of a queue send, and the arguments that they refuse. */
import { expect, test } from "vitest";
import type { QueueClient, Synod } from "../../../src/client/index.ts";
import { withEffects } from "../../../src/client/jobs/effects.ts";
import { scripted } from "./scripted-server.ts";

type Use = (queue: QueueClient, synod: Synod) => Promise<unknown>;

const response = { queue: "q", id: "q:2-0", state: "waiting", jobs: [], cursor: null, revision: 2 };

test.each<[string, Use, unknown?]>([
  ["PATCH /queues/q", async (queue) => queue.update({ timeout: 9 }), { timeout: 9 }],
  ["POST /queues/q/pause", async (queue) => queue.pause()],
  ["POST /queues/q/resume", async (queue) => queue.resume()],
  ["POST /queues/q/retry?state=dead&wait=30", async (queue) => queue.retry()],
  ["POST /queues/q/retry?state=cancelled&wait=0", async (queue) => queue.retry("cancelled", { wait: 0 })],
  ["DELETE /queues/q/jobs?state=done&wait=30", async (queue) => queue.clear("done")],
  ["DELETE /queues/q?wait=5", async (queue) => queue.delete({ wait: 5 })],
  ["DELETE /jobs/q:2-0?force=true", async (_, synod) => synod.cancelJob("q:2-0", { force: true })],
  ["DELETE /jobs/q:2-0", async (_, synod) => synod.cancelJob("q:2-0", { force: false })],
  [
    "POST /queues/q/jobs",
    async (_, synod) => synod.enqueue("q", 1, { key: "k", onConflict: "replace" }),
    { data: 1, key: "k", onConflict: "replace" },
  ],
])("%s is sent under an idempotency key", async (line, use, body) => {
  const server = scripted(() => response);
  await use(server.client.queue("q"), server.client);
  expect(server.requests).toMatchObject([{ line, body, key: expect.any(String) as string }]);
});

test.each([
  [59.001, 60],
  [60, 60],
  [-0.2, 0],
  [-90, 0],
])("the delay %d is sent as %d", async (given, delay) => {
  const server = scripted(() => ({ ...response, results: [] }));
  await server.client.enqueue("q", 1, { delay: given });
  await server.client.queue("q").add([{ delay: given }, {}]);
  expect(server.requests.map(({ body }) => body)).toEqual([{ data: 1, delay }, { jobs: [{ delay }, {}] }]);
  expect(withEffects({}, { jobs: [{ queue: "q", delay: given }] })).toEqual({ jobs: [{ queue: "q", delay }] });
});

test.each([
  [201, "applied"],
  [200, "not-applied"],
])("add throws if a key is taken, and has each result: %i", async (status, outcome) => {
  const results = [
    { status, id: "q:3-0" },
    { status: 422, id: "q:2-0", code: "job-key-reused" },
  ];
  const added = scripted(() => ({ results }))
    .client.queue("q")
    .add([{ key: "a" }, { key: "b" }]);
  const message: unknown = expect.stringContaining("jobs[1], whose key belongs to q:2-0");
  await expect(added).rejects.toMatchObject({ code: "job-key-reused", message, outcome, details: { results } });
});

test("add can be repeated with the same keys and data, as at each start of an app", async () => {
  const results = [{ status: 200, id: "q:2-0", state: "done" }];
  expect(
    await scripted(() => ({ results }))
      .client.queue("q")
      .add([{ key: "a" }]),
  ).toEqual(results);
});

test("a timeout of Infinity means no limit", async () => {
  const server = scripted(() => response);
  await server.client.queue("q").update({ timeout: Infinity });
  expect(server.requests).toMatchObject([{ body: { timeout: null } }]);
});

test("enqueue passes on what the server has ignored", async () => {
  const existing = { id: "q:2-0", state: "waiting", ignored: ["delay"] };
  expect(await scripted(() => existing).client.enqueue("q", 1)).toEqual({ ...existing, created: false });
});

test("jobs follows the cursor, and find returns null without a job", async () => {
  const page = (id: string, cursor: string | null) => () => ({ jobs: [{ id }], cursor, revision: 2 });
  const server = scripted(page("q:2-0", "c"), page("q:2-1", null), () => response);
  const queue = server.client.queue("q");
  const ids: string[] = [];
  for await (const { id } of queue.jobs("dead")) ids.push(id);
  expect([ids, await queue.find("k")]).toEqual([["q:2-0", "q:2-1"], null]);
  expect(server.lines.slice(1)).toEqual(["GET /queues/q/jobs?state=dead&cursor=c", "GET /queues/q/jobs?key=k"]);
});

test.each<Use>([
  async (queue) => queue.clear(undefined as never),
  async (queue) => queue.retry("done" as never),
  async (queue) => queue.delete({ state: "dead" } as never),
  async (queue) => queue.find(7 as never),
  async (queue) => queue.add({ data: 1 } as never),
  async (_, synod) => synod.cancelJob("q:2-0", { force: "yes" } as never),
  async (_, synod) => synod.enqueue("q", 1, { delay: "5" } as never),
  async (_, synod) => synod.enqueue("q", 1, { delay: Number.NaN }),
])("a wrong argument sends nothing: %s", async (use) => {
  const server = scripted(() => response);
  await expect(use(server.client.queue("q"), server.client)).rejects.toMatchObject({ code: "invalid-argument" });
  expect(server.lines).toEqual([]);
});
