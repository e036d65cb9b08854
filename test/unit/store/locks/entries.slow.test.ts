/** The wait list of a lock whose store restarts for each holder. */
import { expect, it, vi } from "vitest";
import { leaseId, type ByteString, type Revision } from "../../../../src/support/brand.ts";
import { allOf, Ranges } from "../../../../src/store/engine/keys/ranges.ts";
import { entryKey } from "../../../../src/store/locks/wait-list.ts";
import { prefixRange } from "../../../../src/store/shared/transaction.ts";
import { Driver, enqueue } from "../../../support/store/driver.ts";

const queue = "lbusy\0" as ByteString;

it.each([0, 1])("[K21] a store that restarts for each holder skips the former ones, with %i waiting", (waiting) => {
  const driver = new Driver();
  const tokens: Revision[] = [];
  let start: ByteString = queue;
  for (let holder = 0; holder < 80; holder += 1) {
    driver.reopen();
    driver.one(enqueue("busy", `h${holder}`));
    tokens.push(driver.store.revision);
    driver.reopen();
    using each = vi.spyOn(Ranges.prototype, "each");
    const page = driver.store.waitListPage(allOf(prefixRange(queue)), { limit: 9, maxBytes: 999 });
    expect(page?.entries.map(({ createRevision }) => createRevision)).toEqual(tokens.slice(-1 - waiting));
    start = each.mock.calls[0]?.[0].key ?? queue;
    driver.one({ type: "revoke", lease: leaseId(`h${holder - waiting}`) });
  }
  expect(tokens.filter((token) => entryKey(queue, token) < start)).toHaveLength(64);
});
