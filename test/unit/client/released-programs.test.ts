/** Programs that compiled and ran with 0.2.0 or 0.3.0. `npm run typecheck` checks that they still compile. */
import { expect, expectTypeOf, it } from "vitest";
import type {
  Bytes,
  Effects,
  Handler,
  Job,
  JobQueue,
  PutOptions,
  QueueClient,
  RunningJob,
  Schedule,
  Store,
  Synod,
  Watched,
  WorkOptions,
  Workflow,
} from "../../../src/client/index.ts";
import { batchOf, scripted, silent, written } from "./scripted-server.ts";

const { client } = scripted(silent);
const { signal } = new AbortController();
const unused = async (): Promise<never> => expect.fail();

it("a test builds a job with the fields of 0.2.0, or with those of 0.3.0", () => {
  const job: Job<number> = {
    ...{ id: "q:2-0", data: 3, attempt: 1, checkpoint: null, token: 2 },
    ...{ signal, store: client, progress: () => undefined },
  };
  const double: Handler<number> = ({ data }) => 2 * data;
  const endOf = (one: Job): number => Number(one.deadline + one.lease);
  expect([double(job), endOf({ ...job, deadline: 5, lease: 1, withResult: () => undefined })]).toEqual([6, 6]);
});

it("a test builds a queue, a schedule, a workflow and a store with the methods of 0.2.0", () => {
  // Its own field has the name of a later method.
  const queue: JobQueue = { get: unused, put: unused, add: unused, jobs: [] };
  const schedule: Schedule = { get: unused, put: unused, delete: unused };
  const workflow: Workflow = { get: unused, put: unused, delete: unused, start: unused };
  const store: Pick<Store, "put"> = { put: async (_key: Bytes, _value: Bytes, _options?: PutOptions) => unused() };
  const all: readonly [JobQueue, Schedule, Workflow] = [client.queue("a"), client.schedule("a"), client.workflow("a")];
  expect([queue, schedule, workflow, store, all[0].pause, all[1].start, all[2].runs]).not.toContain(undefined);
});

it("the methods of 0.3.0 that a test builds get the types of their parameters", async () => {
  const seen: unknown[] = [];
  const job: Job = {
    ...{ id: "q:2-0", data: 3, attempt: 1, checkpoint: null, token: 2 },
    ...{ signal, store: client, progress: () => undefined },
    withResult: ({ jobs }) => seen.push(jobs?.map(({ queue }) => queue)),
  };
  const queue: JobQueue = { ...client.queue("a"), update: async ({ lease }) => void seen.push(lease) };
  (job as RunningJob).withResult({ jobs: [{ queue: "next" }] });
  await (queue as QueueClient).update({ lease: 5 });
  expect(seen).toEqual([["next"], 5]);
});

it("the handler of a worker gets the exact types of a job", () => {
  type Given = Parameters<Parameters<typeof client.work<number>>[2]>[0];
  expectTypeOf<Given["deadline" | "lease" | "data"]>().toEqualTypeOf<number>();
  expectTypeOf<Given["withResult"]>().toEqualTypeOf<(effects: Effects) => void>();
});

it("a program tells the kinds of a watch apart", () => {
  const names = (one: Watched): readonly unknown[] => [
    "key" in one ? one.key : one.prefix,
    "prefix" in one ? one.prefix : one.key,
    "key" in one ? one.key : "prefix" in one ? one.prefix : one.from,
  ];
  expect([names({ key: "a" }), names({ prefix: "b" }), names({ from: "c" })[2]].flat().join("")).toBe("aaabbbc");
});

it("methods without options are callbacks of map and forEach", async () => {
  expect(["w:1-0", "w:2-0"].map(client.run.bind(client)).map(({ id }) => id)).toEqual(["w:1-0", "w:2-0"]);
  const made = [client.queue.bind(client), client.schedule.bind(client), client.workflow.bind(client)];
  expect(made.flatMap((make) => ["a"].map<object>(make))).toHaveLength(3);
  const server = scripted(() => ({ succeeded: true, results: [], revision: 2 }));
  await server.client.transact((changes) => new Set(["a"]).forEach(changes.delete.bind(changes)));
  expect(server.requests[0]?.body).toHaveProperty("then", [{ delete: { key: "a" } }]);
});

it("a job stands for the options of a call, and its lease and deadline are none", async () => {
  const job = {
    ...{ id: "q:2-0", key: "k", data: 3, attempt: 1, checkpoint: null, token: 2, lease: 30, deadline: Date.now() },
    ...{ signal, store: client, progress: () => undefined, withResult: () => undefined },
  };
  const server = scripted(batchOf(written), () => ({ workflow: "w", version: 1 }));
  await server.client.put("a", "1", job);
  await server.client.workflow("w").put({}, job as Job);
  expect(server.requests.map(({ body }) => body)).toEqual([
    { operations: [{ put: { key: "a", value: "1" } }] },
    { steps: {} },
  ]);
});

it("a test builds `work` and `status` as in 0.4.0, and a program casts the status", async () => {
  const inferred: Pick<Synod, "work" | "status"> = {
    work: (queue, options, handler) => client.work(queue, { concurrency: options.concurrency }, handler),
    status: async () => ({ leader: "a" }),
  };
  const annotated: Pick<Synod, "work" | "status"> = {
    work: <Data>(queue: string, options: WorkOptions, handler: (job: RunningJob<Data>) => unknown) =>
      inferred.work(queue, options, handler),
    status: async (): Promise<Readonly<Record<string, unknown>>> => ({ replicas: [], other: 1 }),
  };
  const status = await annotated.status();
  const { leader } = (await inferred.status()) as { leader: string };
  expect([leader, status["replicas"] as { region: string }[], status["other"]]).toEqual(["a", [], 1]);
});
