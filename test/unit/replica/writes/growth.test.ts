import { expect, it } from "vitest";
import {
  agentNode,
  checkName,
  instanceKey,
  instanceName,
  neverStored,
  nodeStateKey,
  serviceName,
  stateKey,
  takeoverKey,
} from "../../../../src/services/keys.ts";
import type { CheckName, InstanceRef } from "../../../../src/services/model.ts";
import { growthOf, type Growth } from "../../../../src/replica/writes/growth.ts";
import type { Operation, Part } from "../../../../src/store/shared/command.ts";
import type { JobCommand } from "../../../../src/store/jobs/commands.ts";
import { defaultSettings } from "../../../../src/store/jobs/storage/record.ts";
import type { ScheduleSettings } from "../../../../src/store/jobs/schedules/record.ts";
import type { TxnOperation } from "../../../../src/store/shared/transaction.ts";
import type { ByteString } from "../../../../src/support/brand.ts";
import { utf8 } from "../../../../src/support/bytes.ts";
import { limits } from "../../../../src/support/limits.ts";
import {
  compact,
  Driver,
  enqueue,
  grant,
  put,
  remove,
  renew,
  revoke,
  together,
  txn,
} from "../../../support/store/driver.ts";
import { beat, done, failed, newJob, released } from "../../../support/store/job-driver.ts";
import { deleteStep, nest, putStep, rangeStep, transaction } from "../../../support/store/transactions.ts";
import type { AttemptUpdate } from "../../../../src/store/jobs/queues/job-commands.ts";

const ref = (instance: string) =>
  ({ service: serviceName("web"), node: agentNode, instance: instanceName(instance) }) as InstanceRef;
const check = checkName("alive") as CheckName;
const putAt = (key: string): Part => ({
  type: "put",
  key: key as ByteString,
  value: utf8("1"),
  condition: { type: "always" },
});
const steps = (...all: readonly TxnOperation[]): Operation => txn(transaction([], all));
const unlock = (key: string, end: string | null = null): TxnOperation => ({
  type: "delete",
  range: { key: key as ByteString, end: end as ByteString | null },
  previous: false,
});

const driver = new Driver();
for (const one of [put("a", "1", { lease: "1" }), putAt(instanceKey(ref("old"))), putAt("cha"), putAt("jwflow")])
  driver.one(one);

const jobs = (command: JobCommand): Operation => ({ type: "jobs", command });
const job = { queue: "q", job: "0".repeat(20) };
const run = { workflow: "w", run: job.job };
const add = { type: "add", queue: "q", jobs: [newJob()] } as const;
const claim = { type: "claim", queue: "q", max: 1, worker: null, leaseGroup: null } as const;
const report = (update: AttemptUpdate) => ({ type: "report", reports: [{ ...job, token: 2, update }] }) as const;
const withWrites = (step: TxnOperation): Operation => jobs({ ...report(done()), writes: transaction([], [step]) });
const schedule = (type: "delete" | "pause" | "resume" | "start"): Operation =>
  jobs({ type: "schedule", command: { type, schedule: "s" } });

it.each<readonly [string, Growth, Operation]>([
  ["a new key", "data", put("b", "1")],
  ["the same value again", "data", put("a", "1", { lease: "1" })],
  ["a put that renews", "nothing", put("a", "1", { lease: "1", keepIfEqual: true })],
  ["a put that is tied and kept", "nothing", put("a", "1", { tie: "1", keepIfEqual: true })],
  ["a put that renews with another value", "data", put("a", "2", { lease: "1", keepIfEqual: true })],
  ["a put that renews another lease", "data", put("a", "1", { lease: "2", keepIfEqual: true })],
  ["a deletion", "nothing", remove("a")],
  ["a deletion of a range", "nothing", steps(deleteStep("a", "b"))],
  ["a deletion with the previous values", "progress", steps(deleteStep("a", "b", true))],
  ["a deletion with a read", "progress", steps(deleteStep("a"), rangeStep("a"))],
  ["a nested put in the other branch", "data", txn(transaction([], [], [nest(transaction([], [putStep("a", "1")]))]))],
  ["an optional put", "data", together([remove("a")], [put("b", "1")])],
  ["a new lease", "data", grant("2")],
  ["a renewal", "nothing", renew("1")],
  ["a revocation", "nothing", revoke("1")],
  ["a compaction", "nothing", compact(2)],
  ["a higher quota", "nothing", { type: "quota", bytes: 5 }],
  ["a new request for a lock", "data", enqueue("l", "2")],
  ["a request that waits again", "progress", enqueue("l", "1")],
  ["a change of a lock's entry", "progress", putAt("ll\u00001")],
  ["a change of an election's entry", "progress", putAt("el\u00001")],
  ["Consul's release", "progress", steps(putStep("a", "1"), unlock("cha"))],
  ["the release of a key that is not held", "data", steps(putStep("a", "1"), unlock("chb"))],
  ["a put beside the deletion of a tree", "data", steps(putStep("a", "1"), unlock("cha", "chb"))],
  ["a put beside the deletion of a key", "data", steps(putStep("b", "1"), deleteStep("a"))],
  ["a new instance", "data", putAt(instanceKey(ref("new")))],
  ["an instance that registers again", "progress", putAt(instanceKey(ref("old")))],
  ["the state of a check", "progress", putAt(stateKey(ref("old"), check))],
  ["the state of a node's check", "progress", putAt(nodeStateKey(agentNode, check))],
  ["the guard of a result", "progress", putAt(neverStored)],
  ["a takeover of checks", "progress", putAt(takeoverKey("weur"))],
  ["a workflow that exists", "data", putAt("jwflow")],
  ["a new job", "data", jobs(add)],
  ["a claim", "nothing", jobs(claim)],
  ["a heartbeat", "nothing", jobs(report(beat))],
  ["a checkpoint", "progress", jobs(report({ type: "beat", progress: null, checkpoint: "1" }))],
  ["a job that is done", "nothing", jobs(report(done()))],
  ["a job that has failed", "nothing", jobs(report(failed()))],
  ["a job that is given back", "nothing", jobs(report(released))],
  ["a result", "progress", jobs(report(done(1)))],
  ["a result with a deletion", "nothing", withWrites(deleteStep("a"))],
  ["a result with a put", "data", withWrites(putStep("a", "1"))],
  ["a result with a follow-up job", "data", jobs({ ...report(done()), adds: [add] })],
  ["an exchange without a report", "nothing", jobs({ type: "exchange", report: null, claim })],
  [
    "an exchange with a follow-up job",
    "data",
    jobs({ type: "exchange", report: { ...report(done()), adds: [add] }, claim }),
  ],
  ["a cancel", "nothing", jobs({ type: "cancel", ...job })],
  ["a retry", "progress", jobs({ type: "retry", ...job })],
  ["new settings", "progress", jobs({ type: "configure", queue: "q", settings: defaultSettings })],
  ["changed settings", "progress", jobs({ type: "queue", command: { type: "update", queue: "q", changes: {} } })],
  [
    "a deletion of jobs",
    "nothing",
    jobs({ type: "queue", command: { type: "bulk", queue: "q", action: "delete", state: "all" } }),
  ],
  ["a definition", "data", jobs({ type: "run", command: { type: "define", workflow: "w", text: "{}" } })],
  ["the same definition", "nothing", jobs({ type: "run", command: { type: "define", workflow: "flow", text: "1" } })],
  ["a changed definition", "data", jobs({ type: "run", command: { type: "define", workflow: "flow", text: "2" } })],
  [
    "a new run",
    "data",
    jobs({ type: "run", command: { type: "start", workflow: "w", input: "1", key: null, group: "", priority: 0 } }),
  ],
  ["an event", "progress", jobs({ type: "run", command: { type: "event", ...run, event: "e", data: "1" } })],
  ["a cancel of a run", "nothing", jobs({ type: "run", command: { type: "cancel", ...run } })],
  [
    "a schedule",
    "data",
    jobs({ type: "schedule", command: { type: "set", schedule: "s", settings: {} as ScheduleSettings } }),
  ],
  ["a start of a schedule", "data", schedule("start")],
  ["a pause", "nothing", schedule("pause")],
  ["the end of a pause", "progress", schedule("resume")],
  ["a deletion of a schedule", "nothing", schedule("delete")],
])("[O3] %s adds %s", (_, growth, operation) => {
  expect(growthOf(driver.store, { operation }, 100)).toBe(growth);
});

it("[O3] a large command uses the reserve, even if it only deletes", () => {
  const sizes = [limits.store.smallCommandCharacters, limits.store.smallCommandCharacters + 1];
  expect(sizes.map((size) => growthOf(driver.store, { operation: remove("a") }, size))).toEqual([
    "nothing",
    "progress",
  ]);
});

it("[O3] a stored outcome counts, except for the commands with which an operator ends the refusals", () => {
  const order = { session: "s", sequence: 1 };
  const commands = [
    { operation: remove("a"), fingerprint: "f" },
    { operation: remove("a"), order },
    { operation: compact(2), fingerprint: "f" },
    { operation: { type: "quota", bytes: null }, fingerprint: "f" },
  ] as const;
  expect(commands.map((one) => growthOf(driver.store, one, 100))).toEqual(["outcome", "outcome", "nothing", "nothing"]);
});
