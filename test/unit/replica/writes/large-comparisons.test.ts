/** Comparisons of many large values are rejected before they can block every replica. */
import { expect, it } from "vitest";
import { requestId } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { utf8 } from "../../../../src/support/bytes.ts";
import { prefixRange } from "../../../../src/store/shared/transaction.ts";
import { Driver, key, put, txn } from "../../../support/store/driver.ts";
import { ReplicaHarness, members, write } from "../harness.ts";

it("a transaction may compare the values of a range only up to a number of bytes", () => {
  const harness = new ReplicaHarness(undefined, members);
  const source = new Driver();
  const value = "x".repeat(limits.requests.smallValueBytes);
  const most = limits.store.comparedBytes / limits.requests.smallValueBytes;
  for (let count = 0; count < most; count += 1) {
    const name = `${count % 2 === 0 ? "even" : "odd"}-${count}`;
    harness.learn(source.batch([source.command(put(name, value))]));
  }
  const compare = (handle: number, prefix: string): void => {
    const operand = { type: "value", value: utf8(value) } as const;
    const compares = [{ range: prefixRange(key(prefix)), result: "equal", operand }] as const;
    const operation = txn({ compares, success: [], failure: [] });
    harness.ask(handle, { ...write, id: requestId(`t${handle}`), operation });
  };
  compare(1, "even");
  expect(harness.answer(1)).toBeNull();
  // The keys themselves count, too.
  compare(2, "");
  expect(harness.answer(2)).toMatchObject({ type: "failed", failure: "too-large", outcome: "not-applied" });
});
