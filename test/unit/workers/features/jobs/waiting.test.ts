/** The member `waiting` in the gateway: handlers, API tokens and older replicas. Also search and order. */
import { expect, it } from "vitest";
import { logSemantics, SEMANTICS } from "../../../../../src/store/shared/semantics.ts";
import type { HandlerSource } from "../../../../../workers/adapters/port.ts";
import { Gateway, rule } from "../../../../support/gateway/permissions.ts";

async function withRun(semantics: number = SEMANTICS) {
  const gateway = new Gateway();
  gateway.store.driver.semantics = semantics;
  await gateway.root.must("PUT /workflows/w", { steps: { a: { event: "go" }, b: { queue: "mail" } } });
  const { id } = await gateway.root.must("POST /workflows/w/runs", { key: "k" });
  return { gateway, root: gateway.root, run: `GET /runs/${String(id)}` };
}

function declare(gateway: Gateway, response: object): void {
  const source = { name: "Jobs", entrypoint: { fetch: async () => Response.json(response) } };
  gateway.context = { ...gateway.context, handlerSources: () => [source as unknown as HandlerSource] };
}

it("[J50] a job, its queue, its step and its run have the same words, also in lists", async () => {
  const { root, run } = await withRun();
  await root.must("POST /queues/mail/pause");
  const waiting = { reason: "paused", stalled: true, queue: "mail", message: "The queue mail is paused." };
  const ofRun = { waiting: { ...waiting, step: "b", message: "Step b: The queue mail is paused." } };
  const { jobs } = (await root.must("GET /queues/mail/jobs")) as { jobs: { id: string }[] };
  expect(jobs).toMatchObject([{ waiting }]);
  for (const path of [`/jobs/${jobs[0]?.id}`, "/queues/mail"])
    expect(await root.must(`GET ${path}`)).toMatchObject({ waiting });
  expect(await root.must("GET /queues")).toMatchObject({ queues: [{ waiting }] });
  expect(await root.must(run)).toMatchObject({ ...ofRun, steps: { a: { waiting: { event: "go" } }, b: { waiting } } });
  expect(await root.must(`${run}/steps/b`)).toMatchObject({ waiting });
  for (const query of ["", "?key=k", "?order=newest"])
    expect(await root.must(`GET /workflows/w/runs${query}`)).toMatchObject({ runs: [ofRun] });
  await root.must("PUT /queues/mail", await root.must("GET /queues/mail"));
});

it("[J50] a queue with a handler blames no worker", async () => {
  const { gateway, root, run } = await withRun();
  gateway.store.skip(60_000);
  expect(await root.must(run)).toMatchObject({ waiting: { reason: "no-worker", stalled: true } });
  declare(gateway, { queues: { mial: {} } });
  expect(JSON.stringify(await root.must(run))).toContain("Step b: Jobs has no handler mail.");
  expect(await root.must(run)).toMatchObject({ waiting: { reason: "no-worker", lacksHandler: true } });
  declare(gateway, { queues: { mail: {} } });
  for (const line of [run, "GET /queues/mail"]) {
    const { waiting } = await root.must(line);
    expect(waiting).toMatchObject({ reason: "delivery" });
    expect(JSON.stringify(waiting)).toContain("may still have the old code");
    expect(waiting).not.toHaveProperty("stalled");
  }
});

it("[J50] a token that may read only the workflow learns nothing about the queue", async () => {
  const { gateway, root, run } = await withRun();
  const reader = gateway.token(rule("jobs", "read", "w"));
  const { steps } = await reader.must(run);
  expect(steps).toMatchObject({ b: { waiting: { reason: "job" } } });
  await root.must("POST /queues/mail/pause");
  expect((await reader.must(run))["steps"]).toEqual(steps);
  expect(await reader.must("GET /workflows/w/runs?key=k")).toMatchObject({ runs: [{ waiting: { reason: "event" } }] });
});

it("[L10] the member is left out below semantics 7", async () => {
  const { root, run } = await withRun(logSemantics.largeValues);
  for (const line of [run, "GET /queues/mail"]) expect(await root.must(line)).not.toHaveProperty("waiting");
});

it("a run is found by its key in any state", async () => {
  const { root, run } = await withRun();
  await root.must(run.replace("GET", "DELETE"));
  const found = async (query: string) => (await root.must(`GET /workflows/w/runs?${query}`))["runs"];
  expect(await found("key=k")).toMatchObject([{ key: "k", state: "cancelled" }]);
  expect([await found("key=k&state=running"), await found("key=other")]).toEqual([[], []]);
});

it.each(["/queues/mail/jobs", "/workflows/w/runs"])(
  "[J52] a cursor of %s continues only its own order",
  async (path) => {
    const { root } = await withRun();
    await root.must("POST /workflows/w/runs", {});
    const statusOf = async (first: string, second: string): Promise<number> => {
      const { cursor } = await root.must(`GET ${path}?limit=1&order=${first}`);
      return (await root.send(`GET ${path}?order=${second}&cursor=${String(cursor)}`)).status;
    };
    expect(await statusOf("newest", "newest")).toBe(200);
    expect([await statusOf("newest", "oldest"), await statusOf("oldest", "newest")]).toEqual([400, 400]);
  },
);

it.each(["/queues", "/queues/mail/jobs", "/workflows/w/runs"])(
  "[J50] the reasons of %s cost no write, and no message for each row",
  async (path) => {
    const { gateway, root } = await withRun();
    const cost = async (): Promise<readonly string[]> => {
      gateway.store.asked.length = 0;
      await root.must(`GET ${path}`);
      return gateway.store.asked.map(({ type }) => type);
    };
    const ofOneRow = await cost();
    for (let at = 0; at < 20; at += 1) {
      await root.must("POST /workflows/w/runs", {});
      await root.must(`POST /queues/q${at}/jobs`, {});
    }
    const { revision } = gateway.store.driver.store;
    expect(await cost()).toEqual(ofOneRow);
    expect(gateway.store.driver.store.revision).toBe(revision);
  },
);

it("[J85] a snoozed job does not blame its earlier failure", async () => {
  const { root, run } = await withRun();
  const end = async (report: object): Promise<void> => {
    const { jobs } = (await root.must("POST /queues/mail/claims", {})) as { jobs: { id: string; token: number }[] };
    await root.must("POST /attempts", { attempts: jobs.map(({ id, token }) => ({ id, token, ...report })) });
  };
  await end({ failed: { message: "boom", after: 0 } });
  await end({ snoozed: 60 });
  const { waiting } = await root.must(run);
  expect(waiting).toMatchObject({ reason: "delay", message: expect.stringContaining("is snoozed until") as string });
  expect(JSON.stringify(waiting)).not.toContain("boom");
});
