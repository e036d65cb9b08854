/** What an API token may do with queues, workflows and schedules, and that nothing runs with more. */
import { describe, expect, it } from "vitest";
import type { Rule } from "../../../../../src/tokens/rules.ts";
import { dueSchedules } from "../../../../../src/planning/due-schedules.ts";
import { decodeCommand, encodeCommand } from "../../../../../src/store/commands/command-codec.ts";
import { decodeCursor } from "../../../../../workers/http/routing/cursors.ts";
import { Gateway, rule, type Client } from "../../../../support/gateway/permissions.ts";

const jobs = (may: string, name?: string): Rule => rule("jobs", may, name);
const team = (may: string): Rule => ({ ...jobs(may), prefix: "team-" });
const stepIn = (queue: string) => ({ steps: { only: { queue } } });
const hourly = (target: object) => ({ every: 3600, ...target });

/** The job `q:2-0` runs with the token 3. The run `w:5-0` was cancelled. */
async function prepared(): Promise<Gateway> {
  const gateway = new Gateway();
  gateway.store.driver.semantics = 5;
  await gateway.root.must("POST /queues/q/jobs", { data: 1 });
  await gateway.root.must("POST /queues/q/claims", {});
  await gateway.root.must("PUT /workflows/w", { steps: { only: { queue: "inner" }, ok: { event: "go" } } });
  await gateway.root.must("POST /workflows/w/runs", {});
  await gateway.root.must("DELETE /runs/w:5-0");
  await gateway.root.must("PUT /schedules/of-job", hourly({ job: { queue: "q" } }));
  await gateway.root.must("PUT /schedules/of-run", hourly({ run: { workflow: "w" } }));
  return gateway;
}

const attempt = { id: "q:2-0", token: 3, done: null };
const report = (more: object = {}) => ({ attempts: [{ ...attempt, ...more }] });
const replacing = { data: 1, key: "k", onConflict: "replace" };
const push = { push: { url: "https://localhost/" } };
const [work, manage] = [jobs("work", "q"), jobs("manage", "q")];
const [toFlow, toInner] = [jobs("add", "w"), jobs("add", "inner")];

type Case = readonly [line: string, body: object | undefined, ...needed: Rule[]];

const cases: readonly Case[] = [
  ["GET /queues/q", undefined, jobs("read", "q")],
  ["GET /jobs/q:2-0", undefined, jobs("read", "q")],
  ["POST /queues/q/jobs", { data: 1 }, jobs("add", "q")],
  ["POST /queues/q/jobs", { jobs: [{ data: 1 }, replacing] }, jobs("add", "q"), manage],
  ["POST /queues/q/claims", {}, work],
  ["POST /attempts", report(), work],
  ["POST /attempts", { attempts: [attempt, { ...attempt, id: "r:2-0" }] }, work, jobs("work", "r")],
  ["POST /attempts", { ...report(), claim: { queue: "r" } }, work, jobs("work", "r")],
  ["POST /attempts", report({ jobs: [{ queue: "r", data: 1 }] }), work, jobs("add", "r")],
  ["POST /attempts", report({ jobs: [{ queue: "r", ...replacing }] }), work, jobs("add", "r"), jobs("manage", "r")],
  ["POST /attempts", report({ writes: [{ put: { key: "a", value: "1" } }] }), work, rule("keys", "write", "a")],
  ["POST /attempts", report({ writes: [{ txn: { else: [{ get: { key: "a" } }] } }] }), work, rule("keys", "read", "a")],
  ["DELETE /jobs/q:2-0?force=true", undefined, manage],
  ["DELETE /queues/q?wait=0", undefined, manage],
  ["PATCH /queues/q", { push: null }, manage],
  ["PUT /queues/q", push, manage, jobs("push", "q"), work],
  ["PATCH /queues/q", push, manage, jobs("push", "q"), work],
  ["PUT /workflows/w", stepIn("q"), jobs("manage", "w"), jobs("add", "q"), jobs("read", "q")],
  ["POST /workflows/w/runs", {}, toFlow, toInner],
  ["GET /runs/w:5-0", undefined, jobs("read", "w")],
  ["GET /runs/w:5-0/steps/only", undefined, jobs("read", "w")],
  ["DELETE /runs/w:5-0", undefined, jobs("manage", "w")],
  ["POST /runs/w:5-0/events/go", {}, jobs("work", "w")],
  ["POST /runs/w:5-0/retry", {}, jobs("manage", "w"), toInner],
  ["PUT /schedules/s", hourly({ job: { queue: "q" } }), jobs("manage", "s"), jobs("add", "q")],
  ["PUT /schedules/s", hourly({ run: { workflow: "w" } }), jobs("manage", "s"), toFlow, toInner],
  ["POST /schedules/of-job/pause", {}, jobs("manage", "of-job")],
  ["POST /schedules/of-job/resume", {}, jobs("manage", "of-job"), jobs("add", "q")],
  ["POST /schedules/of-job/start", {}, jobs("manage", "of-job"), jobs("add", "q")],
  ["POST /schedules/of-run/start", {}, jobs("manage", "of-run"), toFlow, toInner],
];

it.each(cases.map(([line, body, ...needed]) => [line, JSON.stringify(body), body, needed] as const))(
  "[Z20] %s %s needs each of its permissions, and no other",
  async (line, _, body, needed) => {
    const gateway = await prepared();
    const { store } = gateway.store.driver;
    const before = store.revision;
    for (const one of needed) {
      const [on, [may], name] = [one.on, one.may, one.name];
      const others = needed.filter((other) => other !== one);
      const otherVerbs = jobs(["read", "add", "work", "manage", "push"].filter((verb) => verb !== may).join(" "));
      const { status, json } = await gateway.token(...others, otherVerbs, { ...one, name: "other" }).send(line, body);
      expect([status, json["missing"]]).toEqual([403, { ns: "n", on, may, name }]);
    }
    expect(store.revision).toBe(before);
    // The URL of `push` and the event for a cancelled run are refused later.
    expect([200, 201, 202, 400, 409]).toContain((await gateway.token(...needed).send(line, body)).status);
  },
);

it("[Z20] the writes of a result cannot tie a key to a foreign lease", async () => {
  const gateway = await prepared();
  const { id: lease } = await gateway.root.must("POST /leases", { ttl: 60 });
  const body = report({ writes: [{ put: { key: "a", value: "1", lease } }] });
  const { json } = await gateway.token(work, rule("keys", "write", "a")).send("POST /attempts", body);
  expect(json["code"]).toBe("lease-not-found");
});

describe("a workflow that is replaced", () => {
  async function ownWorkflow(): Promise<readonly [Gateway, Client]> {
    const gateway = await prepared();
    const outside = [
      { ...jobs("add"), ns: "other" },
      { ...jobs("add", "payments"), ns: "other" },
      jobs("read work"),
      jobs("add", "not a queue"),
      jobs("add", "pay"),
    ];
    const author = gateway.token(team("add read manage"), ...outside);
    await author.must("PUT /workflows/team-flow", stepIn("team-a"));
    return [gateway, author];
  }
  const waitingIn = async ({ root }: Gateway, queue: string) => (await root.must(`GET /queues/${queue}/jobs`))["jobs"];

  it("[Z21] does not start for a starter who may not add to its new queue, even behind the gateway's check", async () => {
    const [gateway, starter] = await ownWorkflow();
    const text = JSON.stringify([
      { name: "only", after: [], type: "jobs", queue: "payments", attemptsMax: 0, each: null },
    ]);
    gateway.store.before = ({ type }) => {
      if (type === "write")
        gateway.store.do({
          type: "jobs",
          command: { type: "run", command: { type: "define", workflow: "team-flow", text } },
        });
      return "answered";
    };
    const { json } = await starter.send("POST /workflows/team-flow/runs", {});
    expect(json).toMatchObject({ status: 403, outcome: "not-applied", missing: { may: "add", name: "payments" } });
    expect(await waitingIn(gateway, "payments")).toEqual([]);
  });

  it("[Z21] leaves the retry of an earlier run to those who may add to the queues of that version", async () => {
    const gateway = await prepared();
    await gateway.root.must("PUT /workflows/w", stepIn("team-a"));
    const { json } = await gateway.token(jobs("manage", "w"), team("add")).send("POST /runs/w:5-0/retry", {});
    expect(json["missing"]).toMatchObject({ may: "add", name: "inner" });
  });

  it.each([
    ["payments", { started: 0, lastSkipped: { reason: "forbidden" } }, 403],
    ["team-b", { started: 1, skipped: 0 }, 201],
    ["pay", { started: 1, skipped: 0 }, 201],
  ])("[Z21] with the queue %s leaves the schedule of a limited author %j", async (queue, state, status) => {
    const [gateway, author] = await ownWorkflow();
    await author.must("PUT /schedules/team-s", hourly({ run: { workflow: "team-flow" } }));
    await gateway.root.must("PUT /workflows/team-flow", stepIn(queue));
    gateway.store.skip(3_600_000);
    for (const command of dueSchedules(gateway.store.driver.store, gateway.store.now)) {
      gateway.store.do({ type: "jobs", command: { type: "schedule", command } });
    }
    expect(await gateway.root.must("GET /schedules/team-s")).toMatchObject(state);
    expect((await gateway.root.send("POST /schedules/team-s/start", {})).status).toBe(status);
    await gateway.root.must("PUT /schedules/team-s", hourly({ run: { workflow: "team-flow" } }));
    await gateway.root.must("POST /schedules/team-s/start", {});
  });

  it.each([
    '["w","s","flow","1",null,"",0,["a","b-*"]]',
    '["w","s","flow","1",null,"",0,5,[]]',
    '["s","s","daily","@daily","UTC","latest","allow",0,["run","flow","1","",0,0,["a"]]]',
  ])("[W1] %s keeps its encoding", (command) => {
    const text = `["id",9,0,0,["j",${command}]]`;
    const read = decodeCommand(text);
    if ("type" in read) throw new Error(read.reason);
    expect(encodeCommand(read)).toBe(text);
    expect(decodeCommand(text.replace(/\[("a"[^\]]*)?\]/, '["*"]'))).toMatchObject({ type: "malformed" });
  });
});

describe.each([
  ["queues", "queue", { lease: 60 }],
  ["workflows", "workflow", stepIn("q")],
  ["schedules", "schedule", hourly({ job: { queue: "q" } })],
])("the list of %s", (list, field, body) => {
  async function pagesOf(limit: number, ...rules: readonly Rule[]): Promise<readonly unknown[]> {
    const gateway = new Gateway();
    for (const name of ["a", "team-a", "team-b", "u", "v", "z"]) await gateway.root.must(`PUT /${list}/${name}`, body);
    const pages: unknown[] = [];
    for (let rest: string | null = ""; rest !== null;) {
      const page = await gateway.token(...rules).must(`GET /${list}?limit=${limit}${rest}`);
      const names = (page[list] as readonly Record<string, string>[]).map((one) => one[field]);
      const { cursor } = page;
      if (typeof cursor === "string") expect(decodeCursor(cursor).after).toBe(names.at(-1));
      pages.push(names);
      rest = typeof cursor === "string" ? `&cursor=${cursor}` : null;
    }
    return pages;
  }

  it("[Z22] has only what the token may read, and no other name in its cursors", async () => {
    expect(await pagesOf(2, team("read"), jobs("read", "v"), jobs("add"))).toEqual([["team-a", "team-b"], ["v"]]);
    expect(await pagesOf(2, team("read"))).toEqual([["team-a", "team-b"]]);
    expect(await pagesOf(1, jobs("add work manage"))).toEqual([[]]);
    expect(await pagesOf(5, jobs("read"))).toEqual([["a", "team-a", "team-b", "u", "v"], ["z"]]);
  });
});

it("[Z22] a list continues behind a whole page of hidden names", async () => {
  const gateway = new Gateway();
  for (let at = 0; at < 1001; at += 1) {
    gateway.store.do({
      type: "jobs",
      command: { type: "run", command: { type: "define", workflow: `hidden-${at}`, text: "[]" } },
    });
  }
  await gateway.root.must("PUT /workflows/team-a", stepIn("q"));
  expect(await gateway.token(team("read")).must("GET /workflows")).toMatchObject({
    workflows: [{ workflow: "team-a" }],
    cursor: null,
  });
});
