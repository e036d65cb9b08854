/** A service accepts no instance beyond its limit. */
import { beforeEach, expect, it } from "vitest";
import type { WriteRequest } from "../../../../src/replica/messages.ts";
import { deregister } from "../../../../src/services/deregister.ts";
import { encodeBatch } from "../../../../src/store/commands/batch-codec.ts";
import { encodeCommand } from "../../../../src/store/commands/command-codec.ts";
import type { Command, Operation } from "../../../../src/store/shared/command.ts";
import { logTime, requestId } from "../../../../src/support/brand.ts";
import { lower } from "../../../support/lower-limits.ts";
import { recordOf, refOf, register } from "../../../support/store/service-examples.ts";
import { members, ReplicaHarness } from "../harness.ts";

beforeEach(() => lower({ instancesPerService: 3 }));

const registration = (instance: string, service = "web", port = 80): Operation =>
  register({ ref: refOf(service, instance), record: { ...recordOf({}), port }, initial: {}, indexed: false });

class Follower extends ReplicaHarness {
  constructor(...instances: readonly string[]) {
    super(undefined, members);
    for (const instance of instances) this.applies(registration(instance), instance);
  }

  command(operation: Operation, id: string): Command & WriteRequest {
    return { type: "write", id: requestId(id), fingerprint: "f", deadline: logTime(this.now + 10_000), operation };
  }

  applies(operation: Operation, id: string): void {
    this.learn(encodeBatch(logTime(this.now), [encodeCommand(this.command(operation, id))], 10));
  }

  /** @returns how many of the writes are on their way to the log. Their handles and ids count from 1. */
  admits(...operations: readonly Operation[]): number {
    for (const [at, operation] of operations.entries()) this.ask(at + 1, this.command(operation, String(at + 1)));
    const [reply] = this.ask(0, { type: "status", digest: false }).reply;
    return reply?.body.type === "status" ? reply.body.status.waiting : -1;
  }
}

it("[S33] a new instance of a full service is refused after a barrier, and never enters the log", () => {
  const replica = new Follower("a", "b", "c");
  expect([replica.admits(registration("d")), replica.answer(1)]).toEqual([0, null]);
  replica.acceptorsHaveNothing();
  expect(replica.answer(1)).toEqual({
    type: "failed",
    failure: "too-large",
    outcome: "not-applied",
    detail: expect.stringContaining("the service web has reached its limit of 3 instances") as string,
  });
});

it("[S33] a full service still takes heartbeats and changes, and other services take new instances", () => {
  const writes = [registration("a"), registration("b", "web", 81), registration("d", "web2")];
  expect(new Follower("a", "b", "c").admits(...writes)).toBe(3);
});

it("[S33] registrations that arrive together share the remaining places", () => {
  expect(new Follower("a").admits(...["b", "c", "d", "e"].map((one) => registration(one)))).toBe(2);
});

it("[S33] the instances that other replicas have admitted since the last count take places too", () => {
  const replica = new Follower();
  expect(replica.admits(registration("a"))).toBe(1);
  replica.applies(registration("a"), "1");
  for (const instance of ["b", "c"]) replica.applies(registration(instance), instance);
  expect(replica.admits(registration("a"), registration("d"))).toBe(0);
});

it.each([
  ["the removal of another instance", deregister(refOf("web", "a"), [], null), "other", { failure: "catching-up" }],
  ["an earlier registration of the instance", registration("d"), "other", { failure: "catching-up" }],
  ["an earlier attempt of the request", registration("d"), "1", { outcome: { type: "put" } }],
])("[S30] [S33] a replica that has missed %s does not refuse the instance", (_, missed, id, reply) => {
  const replica = new Follower("a", "b", "c");
  replica.admits(registration("d"));
  replica.applies(missed, id);
  replica.acceptorsHaveNothing();
  expect(replica.answer(1)).toMatchObject(reply);
});
