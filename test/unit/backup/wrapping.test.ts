/** The lines of a backup that version 0.3.0 does not know. */
import { expect, it } from "vitest";
import { unwrapped, wrapped } from "../../../src/backup/wrapping.ts";
import { packOutcome } from "../../../src/store/commands/outcome-codec.ts";
import type { TxnResponse } from "../../../src/store/shared/transaction.ts";
import { revision } from "../../../src/support/brand.ts";

it("[Y8] two leases that expire together get different groups", () => {
  const leases = ["7", "8"].map((id) => ({ type: "lease", id, expires: 5000 }));
  const lines = leases.map(wrapped);
  expect(new Set(lines.map((line) => line["group"])).size).toBe(2);
  expect(lines.map(unwrapped)).toEqual(leases);
});

const put: TxnResponse = { type: "put", previous: null };
const add: TxnResponse = { type: "add", value: 1 };

it.each<[readonly TxnResponse[], string]>([
  [[put, put], "own"],
  [[add, put], "wrapped"],
  [[put, add], "wrapped"],
  [[put, { type: "txn", succeeded: true, responses: [put, add] }], "wrapped"],
])("[Y8] the result of a transaction is wrapped if it has an add at any position: %#", (responses, id) => {
  const result = packOutcome({ type: "txn", revision: revision(2), succeeded: true, responses });
  const line = { type: "outcome", id: "own", deadline: 9, result };
  expect([wrapped(line).id, unwrapped(wrapped(line))]).toEqual([id, line]);
});
