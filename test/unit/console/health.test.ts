/** What the overview of the console says about a response of `/status`. */
import { expect, it } from "vitest";
import { messagesOf, warning, type Warning } from "../../../src/support/text/warnings.ts";
import { headlineOf, regionNotes, regionsOf, summaryOf } from "../../../console/views/overview/health.ts";
import type { AcceptorStatusJson, AttentionItemJson, ReplicaStatusJson } from "../../../src/client/json-types.ts";

const voter = { reachable: true, identity: "enrolled" } as const;
const silent = { reachable: false };

type Acceptor = Omit<AcceptorStatusJson, "region">;

/** The first region leads, and has this replica. */
const statusOf = (
  acceptors: readonly Acceptor[],
  replica: Partial<ReplicaStatusJson> = {},
  warningDetails: Warning[] = [],
) => ({
  leader: "r0",
  warnings: messagesOf(warningDetails),
  warningDetails,
  acceptors: acceptors.map((one, at) => ({ region: `r${at}`, ...one })),
  replicas: acceptors.map((_, at) => ({ region: `r${at}`, reachable: true, lag: 0, ...(at === 0 && replica) })),
});

it.each<[Acceptor, Partial<ReplicaStatusJson>, string, string]>([
  [voter, { lag: 0 }, "good", "Up to date"],
  [voter, { lag: 5 }, "idle", "5 slots behind"],
  [voter, { lag: 6 }, "warn", "6 slots behind"],
  [voter, { reloading: "differs" }, "warn", "Reloading"],
  [voter, { closed: true }, "bad", "Needs a restore"],
  [voter, { halted: "too old" }, "bad", "Stopped"],
  [voter, { lag: 0, stalled: "no answer" }, "bad", "Cannot serve"],
  [voter, silent, "bad", "Partly reachable"],
  [silent, {}, "bad", "Partly reachable"],
  [silent, silent, "bad", "Unreachable"],
  [{ ...voter, identity: "retired" }, {}, "bad", "Retired"],
  [{ ...voter, identity: "empty" }, {}, "bad", "Data lost"],
])("describes the acceptor %j with the replica %j", (acceptor, replica, tone, state) => {
  const [first, second] = regionsOf(statusOf([acceptor, voter, voter], replica));
  expect(first).toMatchObject({ name: "r0", isLeader: true, tone, state });
  expect(second).toMatchObject({ isLeader: false, tone: "good" });
});

it("sums up, and shows no leader without a majority", () => {
  const empty = { ...voter, identity: "empty" } as const;
  expect(summaryOf(statusOf([empty, empty, empty]))).toMatchObject({ tone: "good", text: "All 3 regions work" });
  expect(regionsOf(statusOf([empty, empty, empty]))[0]?.tone).toBe("good");
  expect(summaryOf(statusOf([voter, voter, silent], {}, [warning("silent", "a")]))).toMatchObject({
    tone: "warn",
    hasMajority: true,
  });
  expect(summaryOf(statusOf([voter, voter, voter], { closed: true })).tone).toBe("bad");
  const minority = statusOf([voter, voter, empty, silent, silent]);
  expect(summaryOf(minority)).toMatchObject({ tone: "bad", text: expect.stringContaining("2 of 5") as string });
  expect(regionsOf(minority)[0]?.isLeader).toBe(false);
});

it("is green only if the list is known to be complete and empty, and the regions work", () => {
  const [good, none] = [
    summaryOf(statusOf([voter, voter, voter])),
    { items: [], filtered: false, region: null, ageMs: null },
  ];
  const item = { kind: "unchecked", severity: "notice", message: "", command: "" } as const;
  expect(headlineOf(good, none).tone).toBe("good");
  expect(headlineOf(good, undefined).tone).toBe("idle");
  expect(headlineOf(good, { ...none, filtered: true }).tone).toBe("idle");
  expect(headlineOf(good, { ...none, items: [item] })).toEqual({ tone: "idle", text: "1 item needs attention" });
  expect(headlineOf(summaryOf(statusOf([voter, silent, silent])), none).tone).toBe("bad");
});

it("asks for no attention while a region catches up", () => {
  const message = "r1 has missed decisions, and catches up by itself while it answers";
  const status = statusOf([voter, voter, voter], {}, [warning("missed-decisions", message, { region: "r1" })]);
  expect(regionsOf(status).map(({ state }) => state)).toEqual(["Up to date", "Catching up", "Up to date"]);
  const item = { kind: "server", severity: "warning", warningKind: "missed-decisions", message, command: "" } as const;
  const attention = { items: [item], filtered: false, region: null, ageMs: null };
  expect(headlineOf(summaryOf(status), attention).text).toBe("A region is catching up");
  const items = [item, { ...item, warningKind: "expiring-token" } as const];
  expect(headlineOf(summaryOf(status), { ...attention, items }).text).toBe(
    "A region is catching up, and 1 item needs attention",
  );
});

const listOf = (...items: readonly AttentionItemJson[]) => ({ items, filtered: false, region: null, ageMs: null });
const dead = { kind: "dead-jobs", severity: "critical", message: "", command: "" } as const;
const oldDead = { ...dead, old: true } as const;
const sick = { ...dead, kind: "critical-service", severity: "warning" } as const;
const unchecked = { ...dead, kind: "unchecked", severity: "notice" } as const;
const lost = (name: string): AttentionItemJson => ({
  ...{ kind: "lost-region", severity: "warning", name, command: "" },
  message: `${name} does not answer. Writes go on with r0`,
  notes: ["Writes go on with r0"],
});

it.each<[readonly AttentionItemJson[], string, string]>([
  [[oldDead], "idle", "Nothing new, but 1 older item needs attention"],
  [[{ ...oldDead, kind: "stalled-queue" }], "warn", "Nothing new, but 1 older item needs attention"],
  [[oldDead, sick], "warn", "1 item needs attention, besides 1 older one"],
  [[dead, oldDead, sick], "bad", "2 items need attention, besides 1 older one"],
  [[lost("r2")], "warn", "The region r2 does not answer"],
  [[oldDead, lost("r2")], "warn", "The region r2 does not answer"],
  [[lost("r1"), lost("r2")], "warn", "The regions r1 and r2 do not answer"],
  [[dead, lost("r2")], "bad", "The region r2 does not answer, and 1 item needs attention"],
  [[lost("r2"), unchecked], "warn", "The region r2 does not answer, and 1 item needs attention"],
])("takes the headline and its colour from what is wrong now: %#", (items, tone, text) => {
  expect(headlineOf(undefined, listOf(...items))).toEqual({ tone, text });
});

it("says below the headline, once, what silent regions mean for writes", () => {
  expect(regionNotes([dead, lost("r1"), lost("r2")])).toEqual(["Writes go on with r0"]);
});

it("shows a warning of the status that the list does not have yet", () => {
  const regions = summaryOf(statusOf([voter, voter, voter], {}, [warning("configuration", "something is wrong")]));
  for (const attention of [undefined, listOf(), listOf(oldDead), { ...listOf(), filtered: true }]) {
    expect(headlineOf(regions, attention)).toMatchObject({ tone: "warn", text: "A majority works, with 1 warning" });
  }
});

it.each([
  ["full-disk", "bad"],
  ["clocks-set-back", "bad"],
  ["full-quota", "bad"],
  ["little-room", "warn"],
  ["backup", "warn"],
] as const)("is red only for a warning under which writes fail: %s", (kind, tone) => {
  const status = statusOf([voter, voter, voter], {}, [warning(kind, "the disk is full")]);
  expect(headlineOf(summaryOf(status), listOf()).tone).toBe(tone);
});
