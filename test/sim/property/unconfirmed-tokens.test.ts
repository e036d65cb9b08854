/**
 * The property of permissions for a token that no majority confirms, with the random requests of `leaks.test.ts`. Such a
 * token must change nothing but expiries, and may revoke its own leases.
 */
import { expect, it } from "vitest";
import { subjects } from "./leaks/grants.ts";
import { renewingRoutes, runUnconfirmed } from "./leaks/unconfirmed.ts";

const seed = Number(process.env["SEEDS"] ?? 1);

it.each(subjects)(
  "[Z12] an unconfirmed token changes nothing but an expiry: %s",
  { timeout: 600_000 },
  async (subject) => {
    const { violation, renewedBy } = await runUnconfirmed(seed, subject);
    if (violation !== null) expect.fail(violation);
    const advice = "if a new route may renew, add it to `renewingRoutes` in test/sim/property/leaks/unconfirmed.ts";
    expect(renewedBy.toSorted(), `[Z12] the routes that renew (${advice})`).toEqual(
      (renewingRoutes[subject] ?? []).toSorted(),
    );
  },
);
