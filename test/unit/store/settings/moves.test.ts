import { describe, expect, it } from "vitest";
import type { Condition, Operation, Outcome } from "../../../../src/store/shared/command.ts";
import { decodeCommand, encodeCommand } from "../../../../src/store/commands/command-codec.ts";
import { decodeOutcome, encodeOutcome } from "../../../../src/store/commands/outcome-codec.ts";
import type { MoveRecord } from "../../../../src/store/settings/records.ts";
import { SEMANTICS } from "../../../../src/store/shared/semantics.ts";
import { revision } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import {
  Driver,
  expire,
  grant,
  key,
  loadFrom,
  put,
  remove,
  renew,
  revoke,
  together,
  txn,
} from "../../../support/store/driver.ts";
import { done, Jobs } from "../../../support/store/job-driver.ts";
import {
  deleteStep,
  exists,
  nest,
  putStep,
  rangeFrom,
  rangeStep,
  transaction,
} from "../../../support/store/transactions.ts";

const move = (
  prefix: string,
  state: MoveRecord["state"] | null,
  condition: Condition = { type: "always" },
): Operation => ({
  type: "move",
  prefix: key(prefix),
  record: state === null ? null : { to: "shop", state },
  condition,
});
const purge = (prefix: string): Operation => ({ type: "purge", prefix: key(prefix), ranges: [rangeFrom("b/", "b0")] });
const verdictOf = (outcome: Outcome): string => (outcome.type === "refused" ? outcome.why : outcome.type);

function storeWith(state: MoveRecord["state"]): Driver {
  const driver = new Driver();
  driver.one(put("b/1", "old"));
  driver.one(move("b/", state));
  return driver;
}

const writes: readonly (readonly [string, Operation])[] = [
  ["a put", put("b/2", "new")],
  ["a put of the prefix itself", put("b/", "new")],
  ["a deletion", remove("b/1")],
  ["a put in a transaction", txn(transaction([], [putStep("a", "1"), putStep("b/1", "new")]))],
  ["a nested put", txn(transaction([], [nest(transaction([], [putStep("b/1", "new")]))]))],
  ["a put in the branch that does not run", txn(transaction([exists("b/1")], [], [putStep("b/1", "new")]))],
  ["a range around the prefix", txn(transaction([], [deleteStep("a", "c")]))],
  ["a range that ends after its first key", txn(transaction([], [deleteStep("a", "b/\0")]))],
  ["a range that begins inside it", txn(transaction([], [deleteStep("b/1", "c")]))],
  ["a required part", together([put("a", "1"), remove("b/1")])],
  ["an optional part", together([put("a", "1")], [put("b/1", "new")])],
  [
    "a fallback",
    {
      type: "atomic",
      required: [put("a", "1")],
      optional: [],
      fallbacks: [
        {
          unless: { key: key("a"), fields: {}, list: "list", element: {} },
          part: { type: "delete", key: key("b/1"), condition: { type: "always" } },
        },
      ],
    },
  ],
];

describe("a prefix that is frozen or has moved", () => {
  it.each(writes)("[O1] refuses %s", (_, operation) => {
    const [frozen, moved] = [storeWith("frozen"), storeWith("moved")];
    expect(frozen.one(operation)).toEqual({ type: "refused", why: "frozen", revision: 3, compactedRevision: 0 });
    expect(moved.one(operation)).toMatchObject({ why: "moved", to: "shop", revision: 3 });
    expect(verdictOf(storeWith("copying").one(operation))).not.toMatch(/frozen|moved/);
  });

  it.each<readonly [string, Operation]>([
    ["a shorter key", put("b", "1")],
    ["the next key", put("b0", "1")],
    ["a range that ends at it", txn(transaction([], [deleteStep("a", "b/")]))],
    ["a range that begins after it", txn(transaction([], [deleteStep("b0", "c")]))],
    ["an empty range inside it", txn(transaction([], [deleteStep("b/1", "b/1")]))],
    ["a read around it", txn(transaction([exists("b")], [rangeStep("a", "c"), putStep("a", "1")]))],
  ])("[O1] allows %s", (_, operation) => {
    const driver = storeWith("moved");
    driver.semantics = SEMANTICS;
    expect(verdictOf(driver.one(operation))).toBe(operation.type);
  });

  it.each([
    ["a comparison", transaction([exists("b/1")], [putStep("a", "1")])],
    ["a read", transaction([], [rangeStep("b/", "b0"), putStep("a", "1")])],
    ["a nested comparison", transaction([], [], [nest(transaction([exists("b/1")], [putStep("a", "1")]))])],
  ])("[O11] refuses %s beside a write of another key, once it has moved and from semantics 11 on", (_, reading) => {
    const verdictAt = (state: MoveRecord["state"], semantics: number): string => {
      const driver = storeWith(state);
      driver.semantics = semantics;
      return verdictOf(driver.one(txn(reading)));
    };
    expect([verdictAt("moved", 11), verdictAt("frozen", 11), verdictAt("moved", 10)]).toEqual(["moved", "txn", "txn"]);
  });

  it("[O1] refuses the commands behind the move in the same batch, and none before it", () => {
    const driver = new Driver();
    const all = [put("b/1", "1"), move("b/", "frozen"), put("b/1", "2"), move("b/", null), put("b/1", "3")];
    const outcomes = driver.apply(...all.map((operation) => driver.command(operation)));
    expect(outcomes.map(verdictOf)).toEqual(["put", "put", "frozen", "deleted", "put"]);
  });

  it("[O1] stays so after a restart and in a snapshot", () => {
    const driver = storeWith("moved");
    const copy = loadFrom(driver);
    driver.reopen();
    expect([driver, copy].map((one) => verdictOf(one.one(put("b/1", "new"), { id: "later" })))).toEqual([
      "moved",
      "moved",
    ]);
  });

  it("[O1] refuses a job's result with its writes, but not the repetition of one that was applied", () => {
    const jobs = new Jobs();
    const [first = "", second = ""] = jobs.add({}, {});
    const { token } = jobs.claim(2);
    const writes = transaction([], [putStep("b/1", "result")]);
    const report = (job: string): string => {
      const reports = [{ queue: jobs.queue, job, token, update: done() }];
      return verdictOf(jobs.one({ type: "jobs", command: { type: "report", reports, writes } }));
    };
    report(first);
    jobs.one(move("b/", "moved"));
    expect([report(first), report(second), jobs.job(second).state]).toEqual(["jobs", "moved", "running"]);
  });

  it("[O1] loses the keys of leases that end, and keeps those of leases that are renewed", () => {
    const driver = new Driver();
    for (const lease of ["1", "2", "3"])
      driver.apply(...[grant(lease), put(`b/${lease}`, "x", { tie: lease })].map((one) => driver.command(one)));
    driver.one(move("b/", "moved"));
    expect(driver.one(renew("3")).type).toBe("renewed");
    driver.one(revoke("1"));
    driver.now += 1_000;
    driver.one(expire("2", driver.store.leases("1", 1)[0]?.renewal ?? 0));
    expect(driver.page("b/").entries.map((entry) => entry.key)).toEqual([key("b/3")]);
  });

  it("[X6] evaluates a later attempt again after the prefix was frozen, but not after it has moved", () => {
    const verdicts = (["frozen", "moved"] as const).map((state) => {
      const driver = storeWith(state);
      const attempt = (deadline: number) => driver.command(put("b/1", "new"), { id: "a", fingerprint: "f", deadline });
      driver.apply(attempt(driver.now + 50));
      driver.one(move("b/", null));
      return driver.apply({ ...attempt(driver.now + 60), again: true }).map(verdictOf);
    });
    expect(verdicts).toEqual([["put"], ["moved"]]);
  });
});

describe("a move", () => {
  it("keeps its revision when it is repeated, and changes only under its condition", () => {
    const driver = storeWith("frozen");
    const since = (at: number): Condition => ({ type: "unchanged-since", modRevision: revision(at) });
    expect(driver.one(move("b/", "frozen"))).toMatchObject({ revision: 3, renewedOnly: true });
    expect(driver.one(move("b/", null, since(2)))).toEqual({ type: "condition-failed", modRevision: 3 });
    expect(driver.one(move("b/", "copying", { type: "absent" })).type).toBe("condition-failed");
    expect(driver.one(move("b/", "moved", since(3)))).toMatchObject({ type: "put", revision: 4 });
  });

  it("must not overlap another one", () => {
    const driver = storeWith("copying");
    const verdicts = ["b", "", "b/x", "b0"].map((prefix) => verdictOf(driver.one(move(prefix, "frozen"))));
    expect(verdicts).toEqual(["moves-overlap", "moves-overlap", "moves-overlap", "put"]);
  });

  it("is refused beyond the limit, while the others can change", () => {
    const driver = new Driver();
    const verdicts = Array.from({ length: limits.store.moves + 1 }, (_, at) =>
      verdictOf(driver.one(move(`${at}/`, "copying"))),
    );
    expect(verdicts.slice(-2)).toEqual(["put", "too-many-moves"]);
    expect([move("0/", "moved"), move("x/", null)].map((one) => driver.one(one).type)).toEqual(["put", "deleted"]);
  });

  it("[O2] allows the deletion of the old keys only once exactly its prefix has moved", () => {
    const moved = storeWith("moved");
    const refused = [
      storeWith("copying").one(purge("b/")),
      storeWith("frozen").one(purge("b/")),
      moved.one(purge("b")),
    ];
    expect(refused.map(verdictOf)).toEqual(["not-moved", "not-moved", "not-moved"]);
    expect(moved.one(purge("b/"))).toMatchObject({ responses: [{ deleted: 1 }] });
    expect([moved.value("b/1"), verdictOf(moved.one(put("b/1", "new")))]).toEqual([null, "moved"]);
  });
});

it.each([
  '["mv","kb/",["shop","frozen"],7]',
  '["mv","k",null,-1]',
  '["pu","kb/",[["kb/1","kb/2"]]]',
  '["qu",1000000]',
  '["qu",null]',
])("[W1] %s keeps its encoding", (operation) => {
  const text = `["id",9,0,0,${operation}]`;
  const command = decodeCommand(text);
  if ("type" in command) throw new Error(command.reason);
  expect(encodeCommand(command)).toBe(text);
});

it.each([
  '["mv","kb/",["shop","gone"],-1]',
  '["mv","kb/",["","moved"],-1]',
  '["mv","",null,-1]',
  '["mv","k",null,-4]',
  '["mv","k",null,-1,0]',
  '["pu","kb/",[["kb/1"]]]',
  '["pu","",[]]',
  '["qu",0]',
  '["qu",1,1]',
])("[W1] %s is malformed", (operation) => {
  expect(decodeCommand(`["id",9,0,0,${operation}]`)).toMatchObject({ type: "malformed" });
});

it("[W1] a refusal keeps its destination", () => {
  const outcome = storeWith("moved").one(put("b/1", "new"));
  expect(decodeOutcome(encodeOutcome(outcome))).toEqual(outcome);
  expect(decodeOutcome('["no","moved",3,0,7]')).toBeNull();
});
