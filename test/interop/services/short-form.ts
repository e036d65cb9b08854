/** The short form of `npm run suite -- services`, as tests. A client that is not installed is skipped with a message. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { isMissing } from "../../support/missing.ts";
import { endLaunched } from "../../support/processes/launched.ts";
import { Fixture } from "./fixture.ts";
import { noNamespace } from "./namespace.ts";
import { endPrograms } from "./programs.ts";
import { outcomeOf, parts } from "./run.ts";

/** All at once take half a minute, most of it spent waiting for caches; on a busy machine much more. */
const timeLimitMs = 600_000;

/** A container may refuse namespaces, and CI cannot install those. */
function isSkipped(why: string | null): boolean {
  if (why === null || why !== noNamespace()) return isMissing(why);
  console.warn(`SKIPPED: ${why}`);
  return true;
}

/** One client of each protocol. The two libraries for Consul need a server each, or they would change each other's indexes. */
export const isInGate = (client: string): boolean => ["npm consul", "dig"].includes(client);

/** Declares a test for each chosen client. They run concurrently. @returns their server. */
export function testClients(isChosen: (client: string) => boolean): Fixture {
  const fixture = new Fixture();

  beforeAll(async () => {
    await fixture.begin();
  });

  afterAll(async () => {
    await endPrograms();
    await fixture.end();
    endLaunched();
  });

  describe.concurrent("under", () => {
    for (const part of parts.filter(({ client }) => isChosen(client))) {
      it.skipIf(isSkipped(part.skipped()))(part.client, { timeout: timeLimitMs }, async () => {
        const { mismatches, assertions } = await outcomeOf(part, { fixture, long: false });
        expect(mismatches).toEqual([]);
        expect(assertions).toBeGreaterThan(0);
      });
    }
  });
  return fixture;
}
