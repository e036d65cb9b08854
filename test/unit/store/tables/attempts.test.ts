/** A retry after a temporary rejection is applied, and at most once. */
import { describe, expect, test } from "vitest";
import type { Command, Outcome } from "../../../../src/store/shared/command.ts";
import { logSemantics } from "../../../../src/store/shared/semantics.ts";
import { limits } from "../../../../src/support/limits.ts";
import { logTime } from "../../../../src/support/brand.ts";
import { Driver, enqueue, loadFrom, put } from "../../../support/store/driver.ts";

const key = { id: "key/k", fingerprint: "POST /locks/l" };
const busy = { type: "refused", why: "queue-full" };

/** A store with a full queue. */
function full(): Driver {
  const driver = new Driver();
  const places = Array.from({ length: limits.store.waitListEntries }, (_, n) =>
    driver.command(enqueue("l", `lease-${n}`)),
  );
  driver.apply(...places);
  return driver;
}

/** The same request, sent again a moment later. */
const again = (command: Command): Command => ({
  ...command,
  deadline: logTime(command.deadline + 1),
  again: true,
});

describe("[X6] a temporary rejection", () => {
  const refused = () => {
    const driver = full();
    const first = driver.command(enqueue("l", "mine"), key);
    expect(driver.apply(first)).toMatchObject([busy]);
    driver.one({ type: "revoke", lease: "lease-0" as never });
    return { driver, first };
  };

  test("[X6] does not apply to a later attempt, which takes effect once", () => {
    const { driver, first } = refused();
    const [taken, twice] = driver.apply(again(first), again(first));
    expect(taken).toMatchObject({ type: "joined", created: true });
    expect(twice).toEqual(taken);
    driver.reopen();
    expect(driver.apply(again(again(first)), first)).toEqual([taken, taken]);
  });

  test("[U1] stays the outcome of its own attempt: no late copy is applied", () => {
    const { driver, first } = refused();
    const copies = (one: Driver): readonly Outcome[] => one.apply(first, { ...first, again: true });
    expect(copies(driver)).toMatchObject([busy, busy]);
    expect(copies(loadFrom(driver))).toMatchObject([busy, busy]);
  });

  test.each([
    [logSemantics.rulesOf0160, "joined"],
    [logSemantics.rulesOf0170, "id-reused"],
  ])("[L3] under semantics %i, a later attempt that follows another request is %s", (semantics, type) => {
    const { driver, first } = refused();
    driver.semantics = semantics;
    driver.apply({ ...first, fingerprint: "POST /txn" });
    expect(driver.apply(again(again(first)))).toMatchObject([{ type }]);
  });

  test("[X1] still reserves the id against other requests", () => {
    const { driver, first } = refused();
    expect(driver.apply({ ...again(first), fingerprint: "POST /locks/m" })).toEqual([{ type: "id-reused" }]);
  });
});

test("[X1] any other refusal is the outcome of all attempts", () => {
  const driver = new Driver();
  const first = driver.command(put("a", "1", { condition: { type: "present" } }), key);
  const outcome = { type: "condition-failed", modRevision: null };
  expect(driver.apply(first)).toEqual([outcome]);
  driver.one(put("a", "0"));
  expect(driver.apply(again(first))).toEqual([outcome]);
});

test("[X3] a later attempt reuses the rejected one's sequence number, unless another command has followed", () => {
  const driver = full();
  const mine = driver.command(enqueue("l", "mine"), { ...key, order: { session: "s", sequence: 1 } });
  const next = driver.command(put("a", "1"), { order: { session: "s", sequence: 2 } });
  expect(driver.apply(mine)).toMatchObject([busy]);
  expect(driver.apply(again(mine))).toMatchObject([busy]);
  driver.one({ type: "revoke", lease: "lease-0" as never });
  const overtaken = loadFrom(driver);
  expect(driver.apply(again(again(mine)), next)).toMatchObject([{ type: "joined" }, { type: "put" }]);
  expect(overtaken.apply(next, again(again(mine)))).toMatchObject([{ type: "put" }, { type: "out-of-order" }]);
});
