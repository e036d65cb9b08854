/** Outlines of random keys, while other keys are written and deleted. */
import * as fc from "fast-check";
import { expect, it, onTestFinished } from "vitest";
import type { ByteString } from "../../../../../src/support/brand.ts";
import { lower } from "../../../../support/lower-limits.ts";
import { key, put, remove } from "../../../../support/store/driver.ts";
import { pageOf, namesIn, filled } from "./outline-pages.ts";

it("the pages have each key and folder of their revision once, whatever is deleted or written later", async () => {
  onTestFinished(lower({ outlineKeys: 3 }));
  const text = (minLength: number, maxLength: number) =>
    fc.string({ unit: fc.constantFrom("a", "/", "0", "\0"), minLength, maxLength });
  const names = fc.array(text(1, 4), { minLength: 1, maxLength: 30 });
  const wanted = fc.record({
    prefix: text(0, 1),
    separator: fc.option(text(1, 2)),
    limit: fc.integer({ min: 1, max: 5 }),
  });
  const property = fc.property(names, names, names, wanted, (written, deleted, later, { prefix, separator, limit }) => {
    const driver = filled([...written, ...deleted]);
    driver.apply(...deleted.map((name) => driver.command(remove(name))));
    const at = driver.store.revision;
    driver.apply(...later.map((name, index) => driver.command(index % 2 === 0 ? put(name, "") : remove(name))));
    const expected = written
      .filter((name) => !deleted.includes(name) && name.startsWith(prefix))
      .map((name) => {
        const end = separator === null ? -1 : name.indexOf(separator, prefix.length);
        return end < 0 ? name : name.slice(0, end + (separator?.length ?? 0));
      });
    const listed: string[] = [];
    let from: ByteString | null = null;
    do {
      const page = pageOf(driver, {
        prefix: key(prefix),
        separator: separator as ByteString | null,
        limit,
        from,
        revision: at,
      });
      expect(namesIn(page).length).toBeLessThanOrEqual(limit);
      listed.push(...namesIn(page));
      from = page.next;
    } while (from !== null);
    expect(listed).toEqual([...new Set(expected)].toSorted());
  });
  await fc.assert(property, { numRuns: 150 });
});
