/** The groups of a lane: their deadline, their size in bytes, and who waits for them. */
import { describe, expect, it, vi } from "vitest";
import { limits } from "../../../../src/support/limits.ts";
import { Lane } from "../../../../workers/isolate/lane.ts";
import { Fixture } from "../fixture.ts";

interface Group {
  readonly items: readonly string[];
  readonly until: number;
  readonly settle: (at: number, result: string) => void;
  readonly onTaken: () => void;
}

function laneOf(maxItems: number): { readonly lane: Lane<string, string>; readonly groups: readonly Group[] } {
  const groups: Group[] = [];
  const lane = new Lane<string, string>(maxItems, (_, items, until, settle, onTaken) =>
    groups.push({ items, until, settle, onTaken }),
  );
  return { lane, groups };
}

it("a group has the latest deadline of its items", () => {
  const [{ context }, { lane, groups }] = [new Fixture(), laneOf(3)];
  for (const until of [2_000, 9_000, 3_000]) lane.add(context, "a", 1, until);
  expect(groups.map(({ until }) => until)).toEqual([9_000]);
});

it("a group is sent when its own bytes reach the limit", () => {
  const [{ context }, { lane, groups }] = [new Fixture(), laneOf(10)];
  for (const item of ["a", "b", "c", "d", "e"]) lane.add(context, item, limits.gateway.coalescedGroupBytes / 2, 9_000);
  expect(groups.map(({ items }) => items.join(""))).toEqual(["ab", "cd"]);
});

it("a request stops waiting for the group of another request, but waits for its own", async () => {
  const [fixture, { lane, groups }] = [new Fixture(), laneOf(3)];
  const [sender, other] = [fixture.context, { ...fixture.context }];
  const endsAt = sender.now() + 100;
  const add = (context: typeof sender) => lane.add(context, "a", 1, endsAt);
  const [foreign, ...own] = [add(other), add(sender), add(sender)];
  const ended: string[] = [];
  void lane.wait(other, [foreign], endsAt).then(() => ended.push("other"));
  const sending = lane.wait(sender, own, endsAt).then(() => ended.push("sender"));
  await fixture.pass(100);
  groups[0]?.settle(1, "first");
  await fixture.pass(100);
  expect(ended).toEqual(["other"]);
  groups[0]?.settle(2, "second");
  await sending;
  expect(own.map(({ result }) => result)).toEqual(["first", "second"]);
});

it("a result wakes both requests that wait for its item", async () => {
  const [fixture, { lane, groups }] = [new Fixture(), laneOf(1)];
  const entry = lane.add(fixture.context, "a", 1, Infinity);
  const ended: string[] = [];
  for (const name of ["first", "second"]) void lane.wait({ ...fixture.context }, [entry]).then(() => ended.push(name));
  groups[0]?.settle(0, "result");
  await fixture.pass(1);
  expect(ended).toEqual(["first", "second"]);
});

it("a third request with a time limit sends the group if the first two were cancelled", async () => {
  const [fixture, { lane, groups }] = [new Fixture(), laneOf(10)];
  const { context } = fixture;
  const endsAt = context.now() + 9_000;
  // A group is under way, so the next one is not due at once.
  lane.add(context, "earlier", limits.gateway.coalescedGroupBytes, endsAt);

  // The cancelled requests have added their items, but do not wait.
  for (const item of ["a", "b"]) lane.add({ ...context }, item, 1, endsAt);
  void lane.wait(context, [lane.add(context, "c", 1, endsAt)], endsAt);

  await fixture.pass(limits.gateway.coalescingWaitMs);
  expect(groups).toHaveLength(1);
  await fixture.pass(1);
  expect(groups[1]?.items).toEqual(["a", "b", "c"]);
});

it("[G70] tells the scheduler of each wait, with the quickest recent time of a group", async () => {
  const [fixture, { lane, groups }] = [new Fixture(), laneOf(1)];
  const client = { request: new Request("http://127.0.0.1/"), isAudited: false, rootSecrets: [], address: () => null };
  const context = { ...fixture.context, client };
  const leave = vi.fn<() => void>();
  const enter = vi.spyOn(context.memory.clients, "enterLane").mockReturnValue(leave);
  for (const [at, tookMs] of [600, 200, 4_000, 0].entries()) {
    const waiting = lane.wait(context, [lane.add(context, "a", 1, context.now() + 4_800)]);
    await fixture.pass(tookMs);
    expect(leave).toHaveBeenCalledTimes(at);
    groups[at]?.settle(0, "result");
    await waiting;
  }
  // A queue of 4 s raises the time only a little.
  expect(enter.mock.calls).toEqual([0, 600, 200, 220].map((ms) => [client.request, ms]));
});

it("[G70] tells the scheduler of a wait that ends without a result, and takes no timeout for a distance", async () => {
  const [fixture, { lane, groups }] = [new Fixture(), laneOf(1)];
  const client = { request: new Request("http://127.0.0.1/"), isAudited: false, rootSecrets: [], address: () => null };
  const context = { ...fixture.context, client };
  const leave = vi.fn<() => void>();
  const enter = vi.spyOn(context.memory.clients, "enterLane").mockReturnValue(leave);
  const until = context.now() + 4_800;
  const entry = lane.add(fixture.context, "a", 1, until);
  void lane.wait(context, [entry], until);
  await fixture.pass(4_800);
  expect(leave).toHaveBeenCalledOnce();

  groups[0]?.settle(0, "timeout");
  await lane.wait(context, [entry]);
  expect(enter).toHaveBeenLastCalledWith(client.request, 0);
});

describe("[G72] while a group is a second late", () => {
  const { lateCallMs, coalescingWaitMs, gatewayMs } = limits.gateway;

  /** Sends the groups "a" and "b", and lets both become late. */
  async function withLateGroups(maxItems = 10) {
    const [fixture, { lane, groups }] = [new Fixture(), laneOf(maxItems)];
    const join = (item: string, leftMs: number = gatewayMs): void => {
      const context = { ...fixture.context };
      void lane.wait(context, [lane.add(context, item, 1, context.now() + leftMs)]);
    };
    join("a");
    join("b");
    await fixture.pass(coalescingWaitMs);
    await fixture.pass(lateCallMs);
    return { fixture, lane, groups, join, sent: () => groups.map(({ items }) => items.join("")) };
  }

  it.each([
    ["has its result", (group?: Group) => group?.settle(0, "result")],
    ["gets a sign of life", (group?: Group) => group?.onTaken()],
  ])("the next one waits until the newest %s", async (_, end) => {
    const { fixture, groups, join, sent } = await withLateGroups();
    for (const item of ["c", "d"]) {
      join(item);
      await fixture.pass(2 * coalescingWaitMs);
    }
    expect(sent()).toEqual(["a", "b"]);
    end(groups[1]);
    await fixture.pass(0);
    expect(sent()).toEqual(["a", "b", "cd"]);
  });

  it("groups then leave one at a time, until one is prompt", async () => {
    const { fixture, groups, join, sent } = await withLateGroups();
    const joinSlowly = async (...items: string[]): Promise<void> => {
      for (const item of items) {
        join(item);
        await fixture.pass(coalescingWaitMs);
      }
    };
    groups[1]?.settle(0, "result");
    await joinSlowly("c", "d", "e");
    expect(sent()).toEqual(["a", "b", "c"]);
    groups[2]?.settle(0, "result");
    await joinSlowly("f", "g");
    expect(sent().at(-1)).toBe("g");
  });

  it("a full group leaves at once", async () => {
    const { join, sent } = await withLateGroups(2);
    for (const item of ["c", "d"]) join(item);
    expect(sent()).toEqual(["a", "b", "cd"]);
  });

  it("an item with little time ends the wait of those before it", async () => {
    const { fixture, join, sent } = await withLateGroups();
    join("c");
    join("d");
    join("e", limits.log.slowMs + 300);
    await fixture.pass(0);
    await fixture.pass(299);
    expect(sent()).toEqual(["a", "b"]);
    await fixture.pass(1);
    expect(sent()).toEqual(["a", "b", "cde"]);
  });

  it("the wait ends at the deadline of late groups whose senders were cancelled", async () => {
    const { fixture, join, sent } = await withLateGroups();
    join("c");
    await fixture.pass(gatewayMs - (coalescingWaitMs + lateCallMs));
    expect(sent()).toEqual(["a", "b"]);
    await fixture.pass(1);
    expect(sent()).toEqual(["a", "b", "c"]);
  });

  it("the sender of a held group does not wait for the deadline of a later item", async () => {
    const { fixture, lane, join, sent } = await withLateGroups();
    const { context } = fixture;
    const endsAt = context.now() + 2_000;
    const entry = lane.add(context, "c", 1, endsAt);
    let hasEnded = false;
    void lane.wait(context, [entry], endsAt).then(() => (hasEnded = true));
    join("d");
    await fixture.pass(2_000 - limits.log.slowMs);
    expect([sent(), entry.sender === context, hasEnded]).toEqual([["a", "b", "cd"], true, false]);
    await fixture.pass(limits.log.slowMs);
    expect(hasEnded).toBe(true);
  });

  it("an item keeps the time that the last group has needed", async () => {
    const { fixture, groups, join, sent } = await withLateGroups();
    groups[0]?.settle(0, "result");
    join("c");
    await fixture.pass(gatewayMs - (coalescingWaitMs + lateCallMs) - limits.log.slowMs - 1);
    expect(sent()).toEqual(["a", "b"]);
    await fixture.pass(1);
    expect(sent()).toEqual(["a", "b", "c"]);
  });
});
