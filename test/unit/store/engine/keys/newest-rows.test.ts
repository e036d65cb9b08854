/** A batch reads the newest rows of its keys together, and gets the outcomes that its commands would get alone. */
import { expect, test } from "vitest";
import type { Operation } from "../../../../../src/store/shared/command.ts";
import { userKey, userRange } from "../../../../../src/store/shared/key-space.ts";
import { Driver, put, remove, txn } from "../../../../support/store/driver.ts";
import { leaseId } from "../../../../../src/support/brand.ts";

const absent = { condition: { type: "absent" } } as const;
const withKey = (bytes: readonly number[]): Operation =>
  ({ ...put("", "v"), key: userKey(Uint8Array.from(bytes)) }) as Operation;
const many = (count: number, nameOf: (at: number) => string): Operation[] =>
  Array.from({ length: count }, (_, at) => put(nameOf(at), "v"));
const odd = [
  withKey([0]),
  withKey([0, 65]),
  withKey([0xff, 0xfe]),
  put("é", "v"),
  ...many(120, (at) => String(at).padEnd(1024, "x")),
];

test("[L3] the keys of a batch may be new, stored, delayed, deleted, leased, binary or very long", () => {
  const [together, alone] = [new Driver(), new Driver()];
  const apply = (...operations: readonly Operation[]): void => {
    // The restart empties the cache of newest rows.
    together.reopen();
    const outcomes = together.apply(...operations.map((one) => together.command(one)));
    expect(outcomes).toEqual(operations.map((one) => alone.one(one)));
  };
  apply(put("stored", "1"), put("deleted", "1"), put("leased", "1", { lease: "L" }), ...odd);
  // A listing writes the delayed rows.
  together.page("");
  apply(put("stored", "2"), put("delayed", "1"), remove("deleted"), remove("never"), ...odd);
  apply(...["new", "new", "stored", "delayed", "deleted"].map((name) => put(name, "3", absent)), remove("leased"));
  expect(together.page("", 200).entries).toEqual(alone.page("", 200).entries);
  expect(together.store.leaseKeys(leaseId("L"), 10)).toEqual([]);
});

test("[L9] a delayed row is found if an earlier command of the batch has written it to the table", () => {
  const driver = new Driver();
  driver.one(put("b", "1"));
  driver.reopen();
  const readAll = txn({
    compares: [{ range: userRange, result: "equal", operand: { type: "version", number: 1 } }],
    success: [],
    failure: [],
  });
  const outcomes = driver.apply(...[readAll, put("a", "1"), put("b", "2")].map((one) => driver.command(one)));
  expect(outcomes[2]).toMatchObject({ version: 2 });
});
