/** The attempts of puts meet a prefix that is frozen for a move. The client may give them up, and the move may be given up. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import type { Command } from "../../../src/store/shared/command.ts";
import { SEMANTICS } from "../../../src/store/shared/semantics.ts";
import { withErrorInReport } from "../../support/properties.ts";
import { firstSeed } from "../../support/seed.ts";
import { Driver, key, loadFrom, put, remove } from "../../support/store/driver.ts";

const anyEvent = fc.record({
  type: fc.constantFrom("attempt", "attempt", "give up", "freeze", "thaw", "restart", "snapshot"),
  /** Three writes of one request share a row of outcomes (X7), and fewer have rows of their own. */
  writes: fc.integer({ min: 1, max: 3 }),
  /** Gateways estimate the log's time, so a later request can have an earlier deadline. */
  lateMs: fc.nat(3),
});

it("[X6] [G6] a put that was given up never takes effect, and any other one succeeds after the freeze", async () => {
  const seen = new Set<string>();
  const property = fc.property(fc.array(anyEvent, { minLength: 4, maxLength: 10 }), (events) => {
    let driver = Object.assign(new Driver(), { semantics: SEMANTICS as number });
    const deadline = driver.now + 60_000;
    const commandsOf = (writes: number, lateMs: number, fingerprint: "put" | "empty"): readonly Command[] =>
      Array.from({ length: writes }, (_, at) => {
        const operation = fingerprint === "put" ? put(`b/${at}`, "late") : remove("-");
        const parts = { id: `batch/k/${at}`, fingerprint, deadline: deadline + lateMs };
        return { ...driver.command(operation, parts), again: true };
      });
    // A store from a snapshot has a new driver, whose generated ids would repeat earlier ones.
    let moves = 0;
    const move = (record: { readonly to: string; readonly state: "frozen" } | null): unknown =>
      driver.one(
        { type: "move", prefix: key("b/"), condition: { type: "always" }, record },
        { id: `move-${(moves += 1)}` },
      );
    const isWritten = (at: number): boolean => driver.store.get(key(`b/${at}`)) !== null;

    move({ to: "shop", state: "frozen" });
    driver.apply(...commandsOf(events[0]?.writes ?? 0, 0, "put"));
    const givenUp = new Set<number>();
    for (const { type, writes, lateMs } of events) {
      if (type === "attempt") driver.apply(...commandsOf(writes, lateMs, "put"));
      if (type === "freeze") move({ to: "shop", state: "frozen" });
      if (type === "thaw") move(null);
      if (type === "restart") driver.reopen();
      if (type === "snapshot") driver = Object.assign(loadFrom(driver), { semantics: SEMANTICS });
      if (type !== "give up") continue;
      for (let at = 0; at < writes; at += 1) if (!isWritten(at)) givenUp.add(at);
      driver.apply(...commandsOf(writes, lateMs, "empty"));
    }

    move(null);
    driver.apply(...commandsOf(3, 1000, "put"));
    for (const at of [0, 1, 2]) {
      seen.add(givenUp.has(at) ? "given up" : "retried");
      if (givenUp.has(at)) expect(isWritten(at), "G6 a put that was given up has taken effect").toBe(false);
      else expect(isWritten(at), "X6 a plain retry has failed").toBe(true);
    }
  });
  await fc.assert(property, { seed: firstSeed, numRuns: 40, ...withErrorInReport });
  expect(seen).toEqual(new Set(["given up", "retried"]));
});
