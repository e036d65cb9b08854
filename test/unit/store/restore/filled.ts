/** Sets up the stores that the tests of a restore back up. */
import { grant, put, remove } from "../../../support/store/driver.ts";
import type { Jobs } from "../../../support/store/job-driver.ts";
import { newStore } from "./driver.ts";

export const day = 86_400_000;

/** A store with a row in every table. */
export function filled(): Jobs {
  const source = newStore();
  source.one(put("plain", "old"));
  source.one(put("plain", "new"), { id: "keyed", fingerprint: "f", deadline: source.now + day });
  source.one(put("gone", "x"), { order: { session: "s", sequence: 1 } });
  source.one(remove("gone"));
  source.one(put("large", "x".repeat(5000)));
  source.one(put("leased", "x", { lease: "own", group: "weur" }));
  source.one(grant("7"));
  source.one(put("expiring", "x", { ttl: 365 * day }));
  source.one({ type: "take-permits", name: "login/ada", limit: 5, perMs: day, cost: 1, extra: 0, holdMs: 0 });
  source.set({ perGroup: 1 });
  source.add({ data: 1, group: "a" }, { data: 2, group: "a" }, { data: 3, key: "k" }, { data: 4, delayMs: 500 });
  source.claim();
  return source;
}
