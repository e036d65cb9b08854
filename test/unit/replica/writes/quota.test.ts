import { describe, expect, it } from "vitest";
import type { WriteRequest } from "../../../../src/replica/messages.ts";
import { encodeBatch } from "../../../../src/store/commands/batch-codec.ts";
import { encodeCommand } from "../../../../src/store/commands/command-codec.ts";
import type { Command, Operation } from "../../../../src/store/shared/command.ts";
import { logTime, requestId } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { key, put, remove, txn } from "../../../support/store/driver.ts";
import { deleteStep, transaction } from "../../../support/store/transactions.ts";
import { members, ReplicaHarness } from "../harness.ts";

const quota = limits.store.defaultQuotaBytes;

class Follower extends ReplicaHarness {
  constructor(usedBytes: number, semantics = 5) {
    super(undefined, members);
    this.usedBytes = usedBytes;
    this.learn(encodeBatch(logTime(this.now), [], semantics));
    this.sent.length = 0;
  }

  command(operation: Operation, id = "w", fingerprint = "f"): Command & WriteRequest {
    return { type: "write", id: requestId(id), fingerprint, deadline: logTime(this.now + 10_000), operation };
  }

  applies(command: Command, semantics = 5): void {
    this.learn(encodeBatch(logTime(this.now), [encodeCommand(command)], semantics));
  }

  /** The number of commands that are on their way to the log. */
  get admitted(): number {
    const [reply] = this.ask(0, { type: "status", digest: false }).reply;
    return reply?.body.type === "status" ? reply.body.status.waiting : -1;
  }

  admits(operation: Operation): boolean {
    this.ask(1, this.command(operation));
    return this.admitted === 1;
  }
}

const progress = txn(transaction([], [deleteStep("a", "b", true)]));

it.each([
  [quota - 1, [true, true, true]],
  [quota, [false, true, true]],
  [quota + limits.store.quotaReserveBytes - 1, [false, true, true]],
  [quota + limits.store.quotaReserveBytes, [false, false, true]],
  [quota + 2 * limits.store.quotaReserveBytes - 1, [false, false, true]],
  [quota + 2 * limits.store.quotaReserveBytes, [false, false, false]],
])("[O3] with %i bytes, a replica admits data, progress and deletions with a key: %j", (usedBytes, admitted) => {
  expect([put("a", "1"), progress, remove("a")].map((one) => new Follower(usedBytes).admits(one))).toEqual(admitted);
});

it("[O3] a deletion without an idempotency key is admitted at any size", () => {
  const replica = new Follower(2 * quota);
  const { fingerprint: _, ...plain } = replica.command(remove("a"));
  replica.ask(1, plain);
  expect(replica.admitted).toBe(1);
});

it("[O3] a deletion with an idempotency key is admitted far beyond a quota that was lowered", () => {
  const replica = new Follower(quota);
  replica.applies(replica.command({ type: "quota", bytes: limits.store.smallestQuotaBytes }, "lower"));
  expect(replica.admits(remove("a"))).toBe(true);
});

it("[O3] a restore ignores the quota, but leaves the room that cancelling it needs", () => {
  const admittedAt = (usedBytes: number) =>
    (
      [
        { type: "rows", id: "r", page: 0, rows: [] },
        { type: "cancel", id: "r" },
      ] as const
    ).map((command) => new Follower(usedBytes).admits({ type: "restore", command }));
  const full = quota + 2 * limits.store.quotaReserveBytes;
  expect([...admittedAt(full - 1), ...admittedAt(full)]).toEqual([true, true, false, true]);
});

it("[L10] there is no quota until all replicas know it", () => {
  expect(new Follower(2 * quota, 4).admits(put("a", "1"))).toBe(true);
});

describe("a write beyond the quota", () => {
  const waiting = (): Follower => {
    const replica = new Follower(quota);
    replica.ask(1, replica.command(put("a", "1")));
    return replica;
  };

  it("[O4] is refused after a barrier, and never enters the log", () => {
    const replica = waiting();
    expect([replica.answer(1), replica.admitted]).toEqual([null, 0]);
    replica.acceptorsHaveNothing();
    expect(replica.answer(1)).toEqual({
      type: "failed",
      failure: "quota-exceeded",
      outcome: "not-applied",
      detail: expect.stringContaining("stores 9 GB, and its quota is 9 GB") as string,
    });
  });

  it("[O4] gets the outcome of an earlier attempt that the replica had not applied yet", () => {
    const replica = waiting();
    replica.applies(replica.command(put("a", "1")));
    replica.acceptorsHaveNothing();
    expect(replica.answer(1)).toMatchObject({ type: "outcome", outcome: { type: "put", revision: 2 } });
  });

  it("[X1] does not get the outcome of another request under its id", () => {
    const replica = waiting();
    replica.applies(replica.command(put("a", "2"), "w", "other"));
    replica.acceptorsHaveNothing();
    expect(replica.answer(1)).toMatchObject({ outcome: { type: "id-reused" } });
  });

  it("[X6] does not report its id as used up while a temporary refusal is stored under it", () => {
    const replica = waiting();
    const record = { to: "shop", state: "frozen" } as const;
    replica.applies(replica.command({ type: "move", prefix: key("b/"), condition: { type: "always" }, record }, "m"));
    replica.applies(replica.command(put("b/1", "2"), "w", "other"));
    replica.acceptorsHaveNothing();
    expect(replica.answer(1)).toMatchObject({ failure: "quota-exceeded" });
  });

  it("[O4] goes to another replica if the quota was raised meanwhile", () => {
    const replica = waiting();
    replica.applies(replica.command({ type: "quota", bytes: quota + 1 }, "raise"));
    replica.acceptorsHaveNothing();
    expect(replica.answer(1)).toMatchObject({ failure: "catching-up", outcome: "not-applied" });
  });

  it("[O4] waits for its copy that was admitted before", () => {
    const replica = new Follower(quota - 1);
    const write = replica.command(put("a", "1"));
    replica.ask(1, write);
    replica.usedBytes = quota;
    replica.applies(replica.command(remove("b"), "other"));
    replica.ask(2, write);
    replica.acceptorsHaveNothing();
    expect(replica.answer(2)).toBeNull();
    replica.applies(write);
    expect(replica.answer(2)).toMatchObject({ outcome: { type: "put" } });
  });

  it("[O5] advances log time with one empty command, so that outcomes expire", () => {
    const replica = new Follower(quota);
    replica.now += limits.store.quotaClockMs;
    for (const handle of [1, 2]) replica.ask(handle, replica.command(put("a", "1"), `w${handle}`));
    expect(replica.admitted).toBe(1);
  });
});
