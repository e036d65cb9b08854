/** The queue of waiting commands: order, deduplication, limits and the outcomes after a timeout. */
import { beforeEach, describe, expect, it } from "vitest";
import { instant, leaseId, logTime, requestId, revision, slot } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { commandKey, PendingCommands } from "../../../../src/replica/writes/pending-commands.ts";
import { Step } from "../../../../src/replica/step.ts";
import { encodeCommand } from "../../../../src/store/commands/command-codec.ts";
import type { Outcome } from "../../../../src/store/shared/command.ts";

const key = (n: number, fingerprint?: string) =>
  commandKey({ id: requestId(`id${n}`), deadline: logTime(1), ...(fingerprint === undefined ? {} : { fingerprint }) });
const stand = (n: number) => ({ slot: slot(n), revision: revision(n), leader: "wnam" });
const outcome = (n: number): Outcome => ({ type: "deleted", existed: true, revision: revision(n) });
const until = instant(1_000);
let queue: PendingCommands;
let step: Step;

beforeEach(() => {
  queue = new PendingCommands();
  step = new Step(instant(0));
});
const add = (n: number, handle: number | null = n, encoded = `c${n}`) =>
  queue.addClient(key(n), { encoded, semantics: 1 }, until, handle);
const resolve = (n: number) => queue.resolve(step, key(n), outcome(n), stand(n));

describe("the command queue", () => {
  it("returns commands in arrival order", () => {
    for (const n of [3, 1, 2]) add(n);
    expect(queue.take().map((c) => c.encoded)).toEqual(["c3", "c1", "c2"]);
    expect(queue.take()).toEqual([]);
  });

  it("takes no more into one batch than fits, counted in bytes", () => {
    const half = "é".repeat(limits.log.batchBytes / 4 + 10);
    add(1, 1, half);
    add(2, 2, half);
    expect(queue.take()).toHaveLength(1);
    expect(queue.take()).toHaveLength(1);
  });

  it("[X1] the same id joins the command that is already here, and both callers are answered once", () => {
    add(1, 10);
    add(1, 11);
    expect(queue.take()).toHaveLength(1);
    resolve(1);
    resolve(1);
    expect(step.replies.map((r) => r.handle)).toEqual([10, 11]);
  });

  it("[X1] the same id for another request is another command, for the store to refuse", () => {
    queue.addClient(key(1, "f"), { encoded: "c1", semantics: 1 }, until, 10);
    queue.addClient(key(1, "g"), { encoded: "c2", semantics: 1 }, until, 11);
    expect(queue.take().map((c) => c.encoded)).toEqual(["c1", "c2"]);
    queue.resolve(step, key(1, "g"), { type: "id-reused" }, stand(1));
    expect(step.replies).toMatchObject([{ handle: 11, body: { outcome: { type: "id-reused" } } }]);
  });

  it("[U1] a command past its deadline is rejected if it was sent once, and unknown if it was sent twice (seed 4)", () => {
    const late: Outcome = { type: "past-deadline" };
    add(1);
    queue.take();
    queue.resolve(step, key(1), late, stand(1));
    add(2);
    queue.take();
    queue.requeue();
    queue.take();
    queue.resolve(step, key(2), late, stand(2));
    expect(step.replies.map((r) => r.body)).toMatchObject([
      { type: "outcome", outcome: late },
      { type: "failed", failure: "deadline-passed", outcome: "unknown" },
    ]);
  });

  it("[X4] the rejection of one copy does not apply to a later copy with another deadline", () => {
    const late: Outcome = { type: "past-deadline" };
    const copy = (deadline: number) =>
      encodeCommand({
        id: requestId("id1"),
        deadline: logTime(deadline),
        operation: { type: "renew", lease: leaseId("7") },
      });
    add(1, 10, copy(5_000));
    queue.take();
    queue.resolve(step, key(1), late, stand(1), () => logTime(2_000));
    expect(step.replies).toEqual([]);
    queue.resolve(step, key(1), late, stand(2), () => logTime(5_000));
    expect(step.replies).toMatchObject([{ handle: 10, body: { outcome: late } }]);
  });

  it("[U1] a command that was never sent is reported as not-applied and dropped", () => {
    add(1);
    const later = new Step(until);
    queue.expire(later, "no-quorum", "why");
    expect(later.replies).toEqual([
      { handle: 1, body: { type: "failed", failure: "no-quorum", outcome: "not-applied", detail: "why" } },
    ]);
    expect(queue.take()).toEqual([]);
  });

  it("[U1] a command that was sent once is reported as unknown, even if it is queued again", () => {
    add(1);
    queue.take();
    queue.requeue();
    const later = new Step(until);
    queue.expire(later, "no-quorum", "why");
    expect(later.replies[0]?.body).toMatchObject({ outcome: "unknown" });
  });

  it("requeues the commands of a lost leader in their old positions", () => {
    for (const n of [1, 2, 3]) add(n);
    queue.take();
    add(4);
    queue.requeue([key(2), key(1)]);
    expect(queue.take().map((c) => c.key)).toEqual([key(1), key(2), key(4)]);
  });

  it("answers a forwarded group when all of it is known, in its order", () => {
    const commands = [1, 2].map((n) => ({ key: key(n), encoded: `c${n}`, semantics: 1, known: null }));
    queue.addGroup(step, 7, commands, until, false, stand(0));
    resolve(2);
    expect(step.replies).toEqual([]);
    resolve(1);
    expect(step.replies).toEqual([
      {
        handle: 7,
        body: {
          type: "results",
          outcomes: [outcome(1), outcome(2)],
          slot: slot(1),
          revision: revision(1),
          leader: "wnam",
        },
      },
    ]);
  });

  it("returns stored outcomes at once", () => {
    queue.addGroup(step, 7, [{ key: key(1), encoded: "c1", semantics: 1, known: outcome(5) }], until, false, stand(9));
    expect(step.replies[0]?.body).toMatchObject({ type: "results", outcomes: [outcome(5)] });
    expect(queue.size).toBe(0);
  });

  it("rejects forwarded groups when it does not lead, but keeps its own clients' commands", () => {
    add(1);
    queue.addGroup(
      step,
      7,
      [1, 2].map((n) => ({ key: key(n), encoded: `c${n}`, semantics: 1, known: null })),
      until,
      false,
      stand(0),
    );
    queue.refuseForwards(step, "enam", { keepRelayed: true });
    expect(step.replies).toEqual([{ handle: 7, body: { type: "not-leader", leader: "enam" } }]);
    expect(queue.take().map((c) => c.key)).toEqual([key(1)]);
  });

  it("refuses what is over its limits, whole groups at a time", () => {
    for (let n = 0; n < limits.log.waitingCommands; n += 1) add(n);
    expect(add(-1)).toBe("full");
    expect(add(1)).toBe("taken");
    expect(
      queue.addGroup(step, 7, [{ key: key(-2), encoded: "c", semantics: 1, known: null }], until, false, stand(0)),
    ).toBe("full");
  });
});
