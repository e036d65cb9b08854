/** The history of keys whose last write the server has trimmed by itself. */
import { expect } from "vitest";
import { SynodError } from "../../../src/client/index.ts";
import { limits } from "../../../src/support/limits.ts";
import { steeredSynod } from "../../support/steered-synod.ts";
import { createFixture, it, undoAfterTest } from "./fixture.ts";

it("restores the value that an edit or a deletion has replaced, although its own write was trimmed", async () => {
  const server = await steeredSynod();
  undoAfterTest(server.stop);
  const { synod, page, show, sees, rows, button, confirm } = await createFixture({}, server.url);
  const values = async (): Promise<string[]> => rows.locator(".wide").allInnerTexts();
  await synod.put("edited", "old");
  const { revision } = await synod.put("deleted", "old");

  // The history keeps a number of revisions, of slots and of minutes.
  const writeOthers = async (): Promise<unknown> =>
    Promise.all(Array.from({ length: 10 }, async (_, at) => synod.put(`other/${at}`, "")));
  for (let round = 0; round < limits.store.historyRevisions / 10; round += 1) await writeOthers();
  await server.skip(2 * limits.store.historyMs);
  const isTrimmed = async (): Promise<boolean> =>
    synod.get("deleted", { revision }).then(
      () => false,
      (error: unknown) => SynodError.is(error, "revision-compacted"),
    );
  while (!(await isTrimmed())) await writeOthers();

  await show("keys/edited");
  await sees("The stored history has no change of this key");
  await button("Edit").click();
  await page.getByRole("textbox").fill("mistake");
  await button("Save").click();
  await expect.poll(values).toEqual(["mistake", "old"]);
  await confirm("Restore");

  await synod.delete("deleted");
  await show("keys/deleted");
  await expect.poll(values).toEqual(["deleted", "old"]);
  await confirm("Restore");
  for (const key of ["edited", "deleted"]) expect((await synod.get(key))?.text()).toBe("old");
});
