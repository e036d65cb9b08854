/** X6 at a replica: a retry after a temporary rejection, together with late copies of the first attempt. */
import { describe, expect, it } from "vitest";
import { logTime, requestId } from "../../../../src/support/brand.ts";
import { SEMANTICS } from "../../../../src/store/shared/semantics.ts";
import { limits } from "../../../../src/support/limits.ts";
import type { WriteRequest } from "../../../../src/replica/messages.ts";
import { decodeCommand } from "../../../../src/store/commands/command-codec.ts";
import type { Command, Operation } from "../../../../src/store/shared/command.ts";
import { Driver, enqueue, key, put, startTime } from "../../../support/store/driver.ts";
import { ReplicaHarness, members } from "../harness.ts";

const operation = enqueue("l", "mine");
const attempt = (number: number): WriteRequest => ({
  type: "write",
  id: requestId("key/k"),
  fingerprint: "POST /locks/l",
  deadline: logTime(startTime + 60_000 + number),
  operation,
});

/** The replica then picks the deadline. */
function withoutDeadline(request: WriteRequest): WriteRequest {
  const { deadline: _, ...rest } = request;
  return rest;
}

/** A replica that has applied the refusal of the first attempt. */
function refused(): ReplicaHarness {
  const source = new Driver();
  source.semantics = SEMANTICS;
  const places = Array.from({ length: limits.store.waitListEntries }, (_, n) =>
    source.command(enqueue("l", `lease-${n}`)),
  );
  const { type: _, ...named } = attempt(1);
  const harness = new ReplicaHarness(undefined, members);
  harness.now = startTime;
  harness.learn(source.batch(places), source.batch([source.command(operation, named)]));
  return harness;
}

/** The commands that the replica sends to the leader or to the acceptors. */
function passedOn(harness: ReplicaHarness): readonly Command[] {
  harness.acceptorsHaveNothing();
  const forwarded = harness.sent.flatMap(({ message }) => (message.type === "forward" ? message.commands : []));
  return forwarded.map((text) => {
    const command = decodeCommand(text);
    if ("type" in command) throw new Error(command.type);
    return command;
  });
}

describe("a replica with a stored temporary rejection", () => {
  it.each([attempt(2), withoutDeadline(attempt(2))])(
    "[X6] proposes a later attempt to the log again (%#)",
    (request) => {
      const harness = refused();
      harness.now += 60_000;
      harness.ask(1, request);
      expect(harness.answer(1)).toBeNull();
      expect(passedOn(harness)).toContainEqual(expect.objectContaining({ id: "key/k", again: true }));
    },
  );

  it("[U1] answers a copy of the refused attempt itself", () => {
    const harness = refused();
    harness.ask(1, attempt(1));
    expect(harness.answer(1)).toMatchObject({ type: "outcome", outcome: { type: "refused", why: "queue-full" } });
  });

  it.each([
    ["marks an attempt", attempt(2), true],
    ["does not mark one whose copies get different deadlines", withoutDeadline(attempt(2)), undefined],
  ])("[X6] before it has applied that rejection, %s", (_, request, again) => {
    const harness = new ReplicaHarness(undefined, members);
    harness.now = startTime;
    harness.learn(new Driver().batch([]));
    harness.ask(1, request);
    expect(passedOn(harness).map((command) => command.again)).toEqual([again]);
  });

  it("[U1] keeps two attempts apart that wait at the same time", () => {
    const harness = new ReplicaHarness(undefined, members);
    harness.now = startTime;
    harness.learn(new Driver().batch([]));
    harness.ask(1, attempt(1));
    harness.ask(2, attempt(2));
    expect(passedOn(harness)).toHaveLength(2);
  });
});

it("[X6] a put without a lease gets its earlier refusal until it reaches a replica that has applied it", () => {
  const source = new Driver();
  source.semantics = SEMANTICS;
  const batches: string[] = [];
  const commit = (...commands: readonly Command[]): readonly string[] => {
    batches.push(source.batch(commands));
    return source.apply(...commands).map((outcome) => (outcome.type === "refused" ? outcome.why : outcome.type));
  };
  const attemptAt = (harness: ReplicaHarness, number: number): readonly string[] => {
    harness.ask(number, { ...attempt(number), operation: put("b/1", "new") });
    return commit(...passedOn(harness));
  };
  const replicaWith = (slots: number): ReplicaHarness => {
    const harness = new ReplicaHarness(undefined, members);
    harness.now = startTime;
    harness.learn(...batches.slice(0, slots));
    return harness;
  };
  const move = { type: "move", prefix: key("b/"), condition: { type: "always" } } satisfies Partial<Operation>;

  commit(source.command({ ...move, record: { to: "shop", state: "frozen" } }));
  expect(attemptAt(replicaWith(1), 1)).toEqual(["frozen"]);
  commit(source.command({ ...move, record: null }));

  expect(attemptAt(replicaWith(1), 2)).toEqual(["frozen"]);
  expect(attemptAt(replicaWith(1), 3)).toEqual(["frozen"]);
  expect(attemptAt(replicaWith(2), 4)).toEqual(["put"]);
});

it("[X6] [G6] another request under the id of a temporary refusal goes to the log, which makes that refusal final", () => {
  const harness = refused();
  harness.ask(1, { ...attempt(2), fingerprint: "POST /txn", operation: put("other", "") });
  expect(harness.answer(1)).toBeNull();
  expect(passedOn(harness)).toMatchObject([{ id: "key/k", fingerprint: "POST /txn" }]);
});
