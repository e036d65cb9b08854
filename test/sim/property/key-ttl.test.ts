/** Keys with a ttl against a model without leases: a map from which a key vanishes at its time. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { SEMANTICS } from "../../../src/store/shared/semantics.ts";
import { instant } from "../../../src/support/brand.ts";
import { textOf } from "../../../src/support/bytes.ts";
import {
  Driver,
  expire,
  key,
  keyExpires,
  keyTtl,
  loadFrom,
  put,
  remove,
  renew,
  smallLimits,
  txn,
} from "../../support/store/driver.ts";
import { queryOf, rangeFrom } from "../../support/store/transactions.ts";

const kinds = ["put", "create", "add", "delete", "list", "renew", "sweep", "sweep-all", "restart", "snapshot"] as const;
const step = fc.record({
  kind: fc.constantFrom(...kinds),
  name: fc.constantFrom("a", "b", "c"),
  ttl: fc.constantFrom(undefined, 10, 20, 60),
  /** If set, the write names the instant that is so many ms ahead, instead of the ttl. */
  expiresIn: fc.constantFrom(undefined, undefined, -1, 0, 1, 10),
  afterMs: fc.constantFrom(0, 1, 9, 10),
});

test("[E15] [E16] [E18] [E20] [E21] commands see a key until its time, and no lease outlives its key", async () => {
  let [expired, late] = [0, 0];
  const property = fc.property(fc.array(step, { maxLength: 40, size: "max" }), (steps) => {
    const driver = new Driver({ limits: smallLimits });
    driver.semantics = SEMANTICS;
    driver.apply();
    const model = new Map<string, { readonly value: number; readonly until: number; readonly isRenewed?: true }>();
    for (const { kind, name, ttl, expiresIn, afterMs } of steps) {
      const now = (driver.now += afterMs);
      for (const [one, { until }] of model) if (until <= now) expired += Number(model.delete(one));
      const [known, until] = [model.get(name), now + (expiresIn ?? ttl ?? Infinity)];
      const life = expiresIn === undefined ? keyTtl(ttl) : keyExpires(until);
      const isLate = until <= now;
      const lease = driver.store.get(key(name))?.lease ?? null;
      if (kind === "put" || kind === "create") {
        const write = put(name, "7", { condition: { type: kind === "put" ? "always" : "absent" } });
        const outcome = driver.one({ ...write, ...life });
        const unlessFailed = isLate ? { type: "refused", why: "expiry-passed" } : { type: "put" };
        expect(outcome).toMatchObject(
          kind === "put" || known === undefined ? unlessFailed : { type: "condition-failed" },
        );
        if (outcome.type === "put") model.set(name, { value: 7, until });
      } else if (kind === "add") {
        const add = {
          type: "add",
          key: key(name),
          by: 1,
          min: null,
          max: null,
          lease: "keep",
          ...life,
        } as const;
        const value = (known?.value ?? 0) + 1;
        expect(driver.one(txn({ compares: [], success: [add], failure: [] }))).toMatchObject(
          isLate ? { why: "expiry-passed" } : { responses: [{ value }] },
        );
        if (isLate) late += 1;
        else
          model.set(
            name,
            known !== undefined && (known.until < Infinity || known.isRenewed) ? { ...known, value } : { value, until },
          );
      } else if (kind === "delete") {
        expect(driver.one(remove(name))).toMatchObject({ existed: model.delete(name) });
      } else if (kind === "list") {
        const all = { type: "range", query: queryOf(rangeFrom("a", "z")) } as const;
        const outcome = driver.one(txn({ compares: [], success: [all], failure: [] }));
        expect(outcome).toMatchObject({ responses: [{ count: model.size }] });
      } else if (kind === "renew" && lease !== null) {
        expect(driver.one(renew(lease)).type).toBe(known === undefined ? "refused" : "renewed");
        if (known !== undefined) model.set(name, { ...known, until: Infinity, isRenewed: true });
      } else if (kind === "sweep") {
        const due = driver.store.dueLeases(instant(now + smallLimits.maxSkewMs), 100);
        for (const { id, renewal, ofKey } of due) if (ofKey) driver.one(expire(id, renewal));
        expect(driver.page("").entries).toHaveLength(model.size);
      } else if (kind === "sweep-all") {
        driver.one({ type: "expire-keys", leases: [] });
        expect(driver.store.firstKeyExpiry).toBeGreaterThan(now);
        // The restart comes before any read, which would write the delayed rows.
        if (afterMs === 0) driver.reopen();
        expect(driver.page("").entries).toHaveLength(model.size);
      } else if (kind === "restart") driver.reopen();
      else if (kind === "snapshot") {
        const { store } = loadFrom(driver);
        expect([store.digest(), store.firstKeyExpiry]).toEqual([driver.store.digest(), driver.store.firstKeyExpiry]);
      }
      const { entries } = driver.page("");
      const values = new Map(entries.map((entry) => [entry.key, textOf(entry.value)]));
      for (const [one, { value }] of model) expect(values.get(key(one))).toBe(String(value));
      const unused = driver.store.leases("", 100).filter(({ id }) => entries.every((entry) => entry.lease !== id));
      expect(unused.filter(({ granted }) => !granted)).toEqual([]);
    }
  });
  await fc.assert(property, { numRuns: 100 });
  expect(Math.min(expired, late)).toBeGreaterThan(0);
});
