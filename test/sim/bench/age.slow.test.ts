/** The short form of `npm run bench -- age`. It counts rows and calls in virtual time. */
import { expect, it } from "vitest";
import { age } from "../../../bench/age/aging.ts";

it.each(["mixed", "renewing"] as const)(
  "[L5] [L7] the %s app costs at most 1.2 times as much at ten times its age",
  { timeout: 600_000 },
  async (name) => {
    const { young, old } = await age(name, "short");
    for (const [title, count] of Object.entries(young.counts)) {
      expect.soft(count, title).toBeGreaterThan(0);
      expect.soft(old.counts[title], title).toBeLessThanOrEqual(1.2 * count);
    }
  },
);
