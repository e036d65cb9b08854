/** Which decisions a restore sends from backups of many pages. */
import { expect, it } from "vitest";
import { idAt } from "../workers/features/decisions/many.ts";
import { backupOf, offered } from "./offering.ts";

it("[Y13] offers a decision once, across many pages and in the order of UTF-8", async () => {
  const ids = ["\u2028", "\uffee", "\u{1f600}"].flatMap((start) =>
    Array.from({ length: 4_000 }, (_, at) => start + idAt(at)),
  );
  const even = ids.filter((_, at) => at % 2 === 0);
  const odd = ids.filter((_, at) => at % 2 === 1);
  const sent = await offered(backupOf("1", "h", even), backupOf("2", "h", ids), backupOf("3", "h", ids.slice(8_000)));
  expect(sent).toEqual([...even.map((id) => `${id}=1`), ...odd.map((id) => `${id}=2`)]);
});
