/** What a replica concludes from the commands that it is asked to relay. */
import { expect, it, onTestFinished, vi } from "vitest";
import { FollowerRole } from "../../../../src/replica/consensus/follower-role.ts";
import { encodeCommand } from "../../../../src/store/commands/command-codec.ts";
import { Driver, put } from "../../../support/store/driver.ts";
import { ReplicaHarness, members } from "../harness.ts";

it.each([
  [1, 1],
  [2, 0],
])("[L33] with %d of two relayed commands completed, the leader is doubted %d times", (completed, doubts) => {
  const doubted = vi.spyOn(FollowerRole.prototype, "doubted");
  onTestFinished(() => doubted.mockRestore());
  const source = new Driver();
  const both = [source.command(put("a", "1")), source.command(put("b", "1"))];
  const harness = new ReplicaHarness(undefined, members);
  harness.learn(source.batch(both.slice(0, completed)));
  const commands = both.map((command) => encodeCommand(command));
  const request = { type: "forward", commands, relay: true, lateAt: "enam" } as const;
  harness.step({ type: "peer", handle: 1, from: "weur", request });
  expect(doubted).toHaveBeenCalledTimes(doubts);
});
