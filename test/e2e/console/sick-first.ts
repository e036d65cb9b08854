/** Each list begins with its rows that are in trouble. `long-lists.ts` tests the instances of a service. */
import { expect } from "vitest";
import type { ClaimJson } from "../../../src/client/json-types.ts";
import { addDead, failAll } from "./dead-jobs.ts";
import { createFixture, it, type Fixture } from "./fixture.ts";

async function expectOrder({ show, rows }: Fixture, view: string, names: readonly string[]): Promise<void> {
  await show(view);
  await expect.poll(async () => rows.locator("th .code").allInnerTexts()).toEqual(names);
}

it("lists sick services first, the worst at the top, and the healthy ones by name", async () => {
  const fixture = await createFixture();
  const statuses = { a: ["passing"], b: ["warning"], c: ["passing"], d: ["critical", "passing"], e: ["critical"] };
  const register = Object.entries(statuses).flatMap(([service, all]) =>
    all.map((status) => ({
      ...{ service, instance: `${service}-${status}`, address: "127.0.0.1", port: 80, ttl: 3_600 },
      checks: [{ kind: "plain", status }],
    })),
  );
  await fixture.ask("POST", "/services", { register });
  await expectOrder(fixture, "services", ["e", "d", "b", "a", "c"]);
});

it("lists queues with dead or stalled jobs first, and says that each page is sorted by itself", async () => {
  const fixture = await createFixture();
  const { ask, sees } = fixture;
  await ask("PUT", "/queues/a", {});
  await ask("POST", "/queues/b/pause");
  await ask("POST", "/queues/b/jobs", {});
  await addDead(fixture, "c", 1, () => "no");
  await expectOrder(fixture, "queues", ["c", "b", "a"]);

  await Promise.all(Array.from({ length: 98 }, async (_, at) => ask("PUT", `/queues/d${at}`, {})));
  await sees("Page 1. Each page lists its own trouble first.");
});

it("lists a queue whose attempts fail first, and a workflow with a failed run", async () => {
  const fixture = await createFixture();
  const { ask, sees } = fixture;
  await ask("PUT", "/queues/a", {});
  await ask("PUT", "/queues/b", { backoff: { delay: 3_600, max: 3_600 } });
  await ask("POST", "/queues/b/jobs", {});
  const { jobs } = await ask<ClaimJson>("POST", "/queues/b/claims", {});
  await ask("POST", "/attempts", { attempts: jobs.map(({ id, token }) => ({ id, token, failed: { message: "no" } })) });
  await expectOrder(fixture, "queues", ["b", "a"]);

  for (const name of ["a", "b"]) await ask("PUT", `/workflows/${name}`, { steps: { only: { queue: "work" } } });
  await ask("POST", "/workflows/b/runs", {});
  await failAll(fixture, "work", () => "no");
  await expectOrder(fixture, "workflows", ["b", "a"]);
  await sees("1 failed run");
});

it("lists locks with waiters first, but not elections with standbys", async () => {
  const fixture = await createFixture();
  const { ask } = fixture;
  for (const [view, body] of Object.entries({ locks: { ttl: 600 }, elections: { ttl: 600, value: "x" } })) {
    for (const name of ["a", "b"]) await ask("POST", `/${view}/${name}`, body);
    void ask("POST", `/${view}/b`, { ...body, wait: 60 }).catch(() => undefined);
    await expect.poll(async () => JSON.stringify(await ask("GET", `/${view}`))).toContain('"waiting":1');
  }
  await expectOrder(fixture, "locks", ["b", "a"]);
  await expectOrder(fixture, "elections", ["a", "b"]);
});

it("lists rate limits that refuse first", async () => {
  const fixture = await createFixture();
  await fixture.synod.limit("a", { limit: 5, per: 86_400 });
  await fixture.synod.limit("b", { limit: 1, per: 86_400 });
  await expectOrder(fixture, "limits", ["b", "a"]);
});

it("lists schedules that fail to start first, and then paused ones", async () => {
  const fixture = await createFixture();
  const { ask, rows } = fixture;
  for (const name of ["a", "b"]) await ask("PUT", `/schedules/${name}`, { every: 86_400, job: { queue: "mail" } });
  await ask("POST", "/schedules/b/pause");
  const workflow = { steps: { only: { sleep: 1 } } };
  await ask("PUT", "/workflows/gone", workflow);
  await ask("PUT", "/schedules/c", { every: 1, run: { workflow: "gone" } });
  await ask("DELETE", "/workflows/gone");
  await expectOrder(fixture, "schedules", ["c", "b", "a"]);
  expect(await rows.first().innerText()).toContain("workflow deleted");

  await ask("PUT", "/workflows/gone", workflow);
  await expectOrder(fixture, "schedules", ["b", "a", "c"]);
  await ask("DELETE", "/schedules/c");
});

it("lists expired tokens first", async () => {
  const { namespace, page, show, ask, rows } = await createFixture();
  const rules = [{ ns: namespace, on: "keys", may: ["read"] }];
  await ask("POST", "/tokens", { name: `${namespace}-a`, rules });
  await ask("POST", "/tokens", { name: `${namespace}-b`, rules, expires: Date.now() + 86_400_000 });
  await page.clock.setSystemTime(Date.now() + 2 * 86_400_000);
  await show("tokens");
  const own = rows.locator("th .code", { hasText: `${namespace}-` });
  expect(await own.allInnerTexts()).toEqual([`${namespace}-b`, `${namespace}-a`]);
  for (const name of ["a", "b"]) await ask("DELETE", `/tokens/${namespace}-${name}`);
});

it("opens a workflow at its failed runs, and a step at its failed jobs", async () => {
  const fixture = await createFixture();
  const { ask, show, rows, sees } = fixture;
  await ask("PUT", "/workflows/flow", { steps: { all: { queue: "work", each: "input" } } });
  const { id } = await ask<{ id: string }>("POST", "/workflows/flow/runs", { input: ["a", "b"] });
  const { jobs } = await ask<ClaimJson>("POST", "/queues/work/claims", {});
  await ask("POST", "/attempts", { attempts: jobs.map((job) => ({ id: job.id, token: job.token, done: 1 })) });
  await failAll(fixture, "work", () => "no");
  await ask("POST", "/workflows/flow/runs", { input: ["c"] });

  await show("workflows/flow");
  await sees("Failed runs");
  await show(`runs/${id}`);
  await expect.poll(async () => rows.locator(".badge").allInnerTexts()).toEqual(["failed", "done"]);
});
