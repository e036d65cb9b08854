/**
 * The short form of `npm run suite -- services`: runs real Consul and DNS clients concurrently. A client that is not
 * installed is skipped with a message.
 */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { endLaunched } from "../support/processes/launched.ts";
import { endPrograms } from "./services/programs.ts";
import { outcomeOf, parts } from "./services/run.ts";
import { Fixture } from "./services/fixture.ts";
import { Tally } from "./services/tally.ts";
import { noNamespace } from "./services/namespace.ts";
import { isMissing } from "../support/missing.ts";

/** All at once take half a minute, most of it spent waiting for caches; on a busy machine much more. */
const timeLimitMs = 600_000;

/** A container may refuse namespaces, and CI cannot install those. */
function isSkipped(why: string | null): boolean {
  if (why === null || why !== noNamespace()) return isMissing(why);
  console.warn(`SKIPPED: ${why}`);
  return true;
}

const tried = parts.map((part) => ({ ...part, isSkipped: isSkipped(part.skipped()) }));

describe("services", () => {
  const fixture = new Fixture();
  /** Two clients of Consul would share one agent, and change each other's indexes. */
  const apart = new Fixture();

  beforeAll(async () => {
    await Promise.all([fixture.begin(), apart.begin()]);
  });

  afterAll(async () => {
    await endPrograms();
    await Promise.all([fixture.end(), apart.end()]);
    endLaunched();
  });

  it("that says anything else is noticed", async () => {
    const tally = new Tally("a client");
    tally.like("less", { a: [1] }, { a: [1, 2] });
    tally.like("another text", "no", /yes/);
    tally.like("nothing", undefined, { a: 1 });
    await tally.refused("an answer", async () => Promise.resolve("told"), /refused/);
    expect(tally.mismatches.map((text) => text.split(":")[0])).toEqual([
      "less",
      "another text",
      "nothing",
      "an answer",
    ]);
    const throws = { client: "another", skipped: () => null, run: async () => Promise.reject(new Error("it broke")) };
    expect((await outcomeOf(throws, { fixture, long: false })).mismatches).toEqual([
      expect.stringContaining("it broke"),
    ]);
  });

  describe.concurrent("under", () => {
    for (const part of tried) {
      it.skipIf(part.isSkipped)(part.client, { timeout: timeLimitMs }, async () => {
        const own = part.client === "python3-consul" ? apart : fixture;
        const { mismatches, assertions } = await outcomeOf(part, { fixture: own, long: false });
        expect(mismatches).toEqual([]);
        expect(assertions).toBeGreaterThan(0);
      });
    }
  });
});
