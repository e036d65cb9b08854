/** The routes of schedules through the real objects. `test/unit/workers/features/jobs` has their times, in virtual time. */
import { runInDurableObject } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { expect, it } from "vitest";
import { awaitMajorityApplied } from "../../../../workers/replica-client/reads.ts";
import {
  expectProblem,
  freshNamespace,
  get,
  jsonIn,
  postJson,
  problemIn,
  putJson,
  send,
  until,
} from "../../../runtime/api.ts";
import { contextWith } from "../../../runtime/contexts.ts";

const yearly = { cron: "30 2 * 3 SUN#L", zone: "Europe/Berlin", job: { queue: "reports", data: { full: true } } };

it("a schedule is set, planned by a replica, listed and deleted", async () => {
  const ns = freshNamespace();
  const path = `${ns}/schedules/yearly`;
  const created = await putJson(path, { ...yearly, cron: " 30  2\t* 3 SUN#L\n" });
  const alarms = env.SYNOD_REGIONS.split(",").map(async (region) => {
    const stub = env.REPLICA.get(env.REPLICA.idFromName(`${ns.replace("/ns/", "")}/${region}`));
    return until("an alarm", async () => runInDurableObject(stub, async (_, state) => state.storage.getAlarm()));
  });
  await Promise.all(alarms);
  const { next } = await created.json<{ next: { at: string; note: string }[] }>();
  expect([created.status, next.length, next[0]?.at.slice(10)]).toEqual([201, 5, "T01:00:00Z"]);
  expect(next[0]?.note).toContain("02:30 does not exist");
  const planned = await until("the replica's plan", async () => {
    const shown = await jsonIn(await get(`${path}?next=2`));
    return shown["revision"] === 3 ? shown : null;
  });
  expect(planned).toMatchObject({ ...yearly, started: 0, next: next.slice(0, 2) });
  expect((await putJson(path, yearly)).status).toBe(200);
  expect(await jsonIn(await get(`${ns}/schedules`))).toMatchObject({
    schedules: [{ schedule: "yearly" }],
    revision: 3,
  });
  await expectProblem(
    await putJson(path, { ...yearly, job: undefined, run: { workflow: "w" } }),
    404,
    "workflow-not-found",
    "not-applied",
  );
  expect((await send("DELETE", path)).status).toBe(200);
  await expectProblem(await get(path), 404, "schedule-not-found");
  await expectProblem(await send("DELETE", path), 404, "schedule-not-found", "not-applied");
});

it("the answer to a new schedule waits for reads at a majority of replicas, also if the nearest one is down", async () => {
  const answers: (string | null)[] = [];
  const context = contextWith((real) => ({
    async call(port, address, payload, timeoutMs): Promise<string | null> {
      if (address.region === context.regions[0]) return null;
      const answer = await real.call(port, address, payload, timeoutMs);
      answers.push(answer);
      return answer;
    },
  }));
  await awaitMajorityApplied(context);
  expect(answers.filter((one) => one?.includes("last-changes"))).toHaveLength(2);
});

it("[J34] a schedule is paused, started by hand, and resumed", async () => {
  const ns = freshNamespace();
  const path = `${ns}/schedules/tick`;
  const settings = { every: 1, overlap: "skip", job: { queue: "q", data: 7 } };
  await expectProblem(await send("POST", `${path}/pause`), 404, "schedule-not-found", "not-applied");
  await putJson(path, { ...settings, every: 31_536_000 });
  expect(await jsonIn(await send("POST", `${path}/pause`))).toEqual({ schedule: "tick", paused: true });
  const start = async () => postJson(`${path}/start`, {}, { "idempotency-key": "once" });
  const { id } = await jsonIn(await start());
  expect(await jsonIn(await start())).toEqual({ schedule: "tick", kind: "job", id });
  expect(await problemIn(await send("POST", `${path}/start`))).toMatchObject({ code: "schedule-overlap", id });
  const paused = { cron: "@every 1s", every: 1, zone: "UTC", paused: true, started: 1, next: [] };
  expect(await jsonIn(await putJson(path, { ...settings, overlap: "allow" }))).toMatchObject(paused);
  expect(await jsonIn(await get(path))).toMatchObject(paused);
  expect(await jsonIn(await send("POST", `${path}/resume`))).toEqual({ schedule: "tick", paused: false });
  await until("a planned start", async () => (Number((await jsonIn(await get(path)))["started"]) > 1 ? true : null));
  await send("DELETE", path);
});

it("a schedule starts a run by hand, unless its workflow was deleted", async () => {
  const ns = freshNamespace();
  await putJson(`${ns}/workflows/w`, { steps: { only: { queue: "q" } } });
  const stored = await putJson(`${ns}/schedules/s`, {
    cron: "CRON_TZ=Japan 0 0 L-2 February *",
    run: { workflow: "w" },
  });
  expect(await jsonIn(stored)).toMatchObject({ cron: "0 0 L-2 February *", zone: "Japan" });
  expect(await jsonIn(await send("POST", `${ns}/schedules/s/start`))).toMatchObject({ kind: "run" });
  await send("DELETE", `${ns}/workflows/w`);
  await expectProblem(await send("POST", `${ns}/schedules/s/start`), 404, "workflow-not-found", "not-applied");
});

it.each([
  ["cron: this pattern never matches", { cron: "0 0 30 2 *" }],
  ["did you mean Europe/Berlin?", { zone: "Europe/Berln" }],
  ["a pattern needs a zone", { zone: undefined }],
  ["either job or run", { job: undefined }],
  ["either job or run", { run: { workflow: "w" } }],
  ['missed: must be "latest" or "skip" or "all"', { missed: "none" }],
  ["job.data has 65537 bytes", { job: { queue: "q", data: "x".repeat(65_535) } }],
])("a schedule is refused: %s", async (detail, members) => {
  const problem = await problemIn(await putJson(`${freshNamespace()}/schedules/s`, { ...yearly, ...members }));
  expect(problem["detail"]).toContain(detail);
});

it("[J106] a start with mayCancel cancels no other job", async () => {
  const ns = freshNamespace();
  await putJson(`${ns}/schedules/yearly`, { ...yearly, overlap: "replace" });
  const start = async (mayCancel: unknown) => postJson(`${ns}/schedules/yearly/start`, { mayCancel });
  const stateOf = async (id: unknown) => (await jsonIn(await get(`${ns}/jobs/${String(id)}`)))["state"];
  const { id: first } = await jsonIn(await start(null));
  await expectProblem(await start(null), 409, "schedule-overlap", "not-applied");
  const { id: second } = await jsonIn(await start(first));
  await expectProblem(await start(first), 409, "schedule-overlap", "not-applied");
  await expectProblem(await start("no id"), 400, "invalid-body", "not-applied");
  expect([await stateOf(first), await stateOf(second)]).toEqual(["cancelled", "waiting"]);

  await send("DELETE", `${ns}/jobs/${String(second)}`);
  expect((await start(null)).status).toBe(201);
});
