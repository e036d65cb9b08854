/** Folders, sizes and wait lists, page by page. */
import { expect, it, onTestFinished, vi } from "vitest";
import { answer } from "../../../../../src/replica/reads/query.ts";
import { lockSpace } from "../../../../../src/store/shared/key-space.ts";
import { entryKey } from "../../../../../src/store/locks/wait-list.ts";
import { instant, revision, type ByteString } from "../../../../../src/support/brand.ts";
import { textOf } from "../../../../../src/support/bytes.ts";
import { lower } from "../../../../support/lower-limits.ts";
import { compact, Driver, enqueue, key, put, queue, remove } from "../../../../support/store/driver.ts";
import { all, pageOf, namesIn, filled } from "./outline-pages.ts";

const numbered = (prefix: string, count: number): string[] => Array.from({ length: count }, (_, at) => prefix + at);

it("[L11] a folder is skipped with a seek, however many keys it has", () => {
  const examinedWith = (count: number): number => {
    const driver = filled(["a", ...numbered("big/", count), "c/1", "d"]);
    const before = driver.store.examined;
    expect(pageOf(driver)).toMatchObject({ folders: [key("big/"), key("c/")], next: null });
    return driver.store.examined - before;
  };
  expect([examinedWith(10), examinedWith(900)]).toEqual([5, 5]);
});

it("[L11] a page ends among deleted keys, and the next one continues there", () => {
  const gone = numbered("a/", 40);
  const driver = filled([...gone, "b"]);
  driver.apply(...gone.map((name) => driver.command(remove(name))));
  onTestFinished(lower({ outlineKeys: 31 }));
  const first = pageOf(driver);
  expect(first).toEqual({ keys: [], folders: [], next: key(gone.toSorted()[31] ?? "") });
  expect(namesIn(pageOf(driver, { from: first.next }))).toEqual(["b"]);
});

it("a full last page has no next one", () => {
  const driver = filled(["a", "b/1", "b/2", "c"]);
  driver.one(remove("c"));
  expect([pageOf(driver, { limit: 2 }).next, pageOf(driver, { limit: 1 }).next]).toEqual([null, key("b/1")]);
});

it("keys without values have their sizes, and no statement returns a value", () => {
  const driver = new Driver();
  const sizes = [0, 1, 4096, 4097, 300_000];
  for (const [at, size] of sizes.entries()) driver.one(put(`k${at}`, "x".repeat(size)));
  pageOf(driver);
  const statements = vi.spyOn(driver.sql, "all");
  expect(pageOf(driver).keys.map(({ entry, size }) => [size, entry.value.length])).toEqual(
    sizes.map((size) => [size, 0]),
  );
  const cells = statements.mock.results.flatMap(({ value }) =>
    (value as object[]).flatMap((row) => Object.values<unknown>(row as Record<string, unknown>)),
  );
  expect(Math.max(...cells.map((cell) => (cell instanceof Uint8Array ? cell.length : 0)))).toBe("kk0".length);
  expect(pageOf(driver, { keysOnly: false }).keys.map(({ entry }) => entry.value.length)).toEqual(sizes);
});

it("values count for the bytes of a page only if it has them", () => {
  const driver = filled(["a", "b", "c"], "x".repeat(48));
  onTestFinished(lower({ pageBytes: 100 }));
  expect([pageOf(driver, { keysOnly: false }).next, pageOf(driver).next]).toEqual([key("c"), null]);
});

it.each(["outline", "wait-lists"] as const)(
  "%s: an empty store has none, and an unreadable revision is named",
  (type) => {
    const ask = ({ store }: Driver, at: number | null) =>
      answer(store, { ...all, type, revision: at === null ? null : revision(at) }, instant(0));
    expect(ask(new Driver(), null)).toMatchObject({ type, next: null, revision: 1 });
    const driver = filled(["a", "b", "c"]);
    driver.one(compact(3));
    expect([2, 3, 5].map((at) => ask(driver, at))).toMatchObject([
      { type: "compacted" },
      { type, revision: 3 },
      { type: "future" },
    ]);
  },
);

it("a wait list has its first living entry, and the number of the others", () => {
  const driver = new Driver();
  for (const [at, name] of ["a", "a", "a", "a", "a/b", "gone", "z"].entries())
    driver.one(enqueue(name, `l${at}`, { value: `v${at}` }));
  for (const [name, token] of [
    ["a", 2],
    ["a", 4],
    ["gone", 7],
  ] as const) {
    driver.one({ type: "delete", key: entryKey(queue(name), revision(token)), condition: { type: "always" } });
  }
  const listed = (prefix: ByteString, limit: number) => {
    const page = driver.store.waitLists({ prefix, from: null, limit, revision: null });
    return "type" in page
      ? null
      : [...page.lists.map(({ first, waiting }) => `${textOf(first.value)}+${waiting}`), page.next];
  };
  expect(listed(lockSpace, 3)).toEqual(["v1+1", "v4+0", "v6+0", null]);
  expect(listed(lockSpace, 2)).toEqual(["v1+1", "v4+0", entryKey(queue("z"), revision(8))]);
  expect(listed(queue("a"), 3)).toEqual(["v1+1", null]);
});
