/** Watches: no change is lost or duplicated, and no connection is leaked. */
import type { Change, Stream } from "synod";
import { codeOf, same, type Cases, type Fixture, type FaultControl } from "./fixture.ts";

async function nextOf(changes: Stream<Change>): Promise<string | undefined> {
  const { value } = await changes.next();
  return value?.type === "put" ? value.entry.text() : value?.type;
}

async function watching({ client, other }: Fixture): Promise<Stream<Change>> {
  await other.put("a", "1");
  const changes = client.watch({ key: "a" }, { initial: true });
  same(await nextOf(changes), "1");
  await other.put("a", "2");
  same(await nextOf(changes), "2");
  return changes;
}

const resumesAfter = (fault: (control: FaultControl) => Promise<void>) => async (fixture: Fixture) => {
  await using changes = await watching(fixture);
  const next = nextOf(changes);
  await fault(fixture.control);
  for (const value of ["3", "4"]) await fixture.other.put("a", value);
  same([await next, await nextOf(changes)], ["3", "4"]);
  same((await fixture.control.statuses("/watch")).length > 1, true);
};

export const watches: Cases = {
  "a watch resumes after a broken connection": resumesAfter(async (control) => control.cut()),
  "a watch resumes after a clean end": resumesAfter(async (control) => control.endAnswers()),
  "a watch resumes after silence": resumesAfter(async (control) => control.silence()),
  "a watch resumes after a restart": resumesAfter(async (control) => control.restart("kept")),

  async "a watch reports deleted history, or lists again"({ client, ask }) {
    for (const value of ["1", "2", "3"]) await client.put("a", value);
    await ask("POST", "/compaction", { revision: 4 });
    same(await codeOf(client.watch({ key: "a" }, { after: 1 }).next()), "revision-compacted");
    await using changes = client.watch({ key: "a" }, { after: 1, relist: true });
    same([await nextOf(changes), await nextOf(changes)], ["reset", "3"]);
  },

  async "a watch reports a server that was emptied"(fixture) {
    const failed = codeOf((await watching(fixture)).next());
    await fixture.control.restart("emptied");
    same(await failed, "reset");
  },

  async "leaving the loop and closing the client end the request"(fixture) {
    await (await watching(fixture)).return();
    await fixture.control.ended("/watch");
    const waiting = (await watching(fixture)).next();
    fixture.client.close();
    await fixture.control.ended("/watch");
    same([(await waiting).done, await fixture.control.statuses("/watch")], [true, [200, 200]]);
  },
};
