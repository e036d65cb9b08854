/** A restore whose replica restarts or loads a snapshot at each step. */
import { describe, expect, test } from "vitest";
import { loadFrom, put } from "../../../support/store/driver.ts";
import { backUp, commandsOf, newStore, restoring, run } from "./driver.ts";
import { filled } from "./filled.ts";

describe("replicas", () => {
  test("[L2] one that restarts or loads a snapshot at any step ends with the same rows", () => {
    const commands = commandsOf(backUp(filled()));
    for (let at = 1; at <= commands.length; at += 1) {
      const leader = newStore({ snapshotPageRows: 2 });
      leader.one(put("mine", "1"));
      run(leader, commands.slice(0, at));
      const follower = loadFrom(leader);
      for (const command of commands.slice(at)) {
        const batch = leader.batch([leader.command(restoring(command))]);
        follower.reopen();
        expect(follower.applyText(batch)).toEqual(leader.applyText(batch));
      }
      expect([follower.store.digest(), follower.store.restores]).toEqual([
        leader.store.digest(),
        leader.store.restores,
      ]);
      expect(follower.value("plain")).toBe("new");
    }
  });
});
