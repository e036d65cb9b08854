/** What follows from the answers of acceptors and peers. */
import { expect, it } from "vitest";
import { SEMANTICS } from "../../../src/store/shared/semantics.ts";
import { requestId } from "../../../src/support/brand.ts";
import { members, ReplicaHarness, write } from "./harness.ts";

it("[L5] the floor rises when a peer answers that it has applied the slot", () => {
  const harness = new ReplicaHarness(undefined, members, undefined, { keptSlots: 0, step: 1 });
  harness.ask(1, write);
  harness.acceptorsHaveNothing();
  harness.acceptorsPromise();
  const call = harness.sent.find(({ message }) => message.type === "digest")?.call ?? expect.fail("no peer was asked");
  harness.acceptorsVote();
  harness.now += 1000;

  const applied = harness.store.appliedSlot;
  expect(applied).toBe(1);
  harness.step({ type: "replica-answer", call, reply: { type: "progress", applied, knows: SEMANTICS } });

  const { send } = harness.ask(2, { ...write, id: requestId("next") });
  const floors = send.flatMap(({ message }) =>
    message.type === "protocol" && message.body.type === "accept" ? [message.body.floor] : [],
  );
  expect(floors).toEqual([applied, applied, applied]);
});
