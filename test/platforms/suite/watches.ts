/** Watches: no change is lost or duplicated, and no connection is leaked. */
import type { Change, Stream } from "synod";
import { codeOf, same } from "./scene.ts";
import type { Cases, Scene, Stage } from "./scene.ts";

async function nextOf(changes: Stream<Change>): Promise<string | undefined> {
  const { value } = await changes.next();
  return value?.type === "put" ? value.entry.text() : value?.type;
}

async function watching({ client, other }: Scene): Promise<Stream<Change>> {
  await other.put("a", "1");
  const changes = client.watch({ key: "a" }, { initial: true });
  same(await nextOf(changes), "1");
  await other.put("a", "2");
  same(await nextOf(changes), "2");
  return changes;
}

const resumesAfter = (fault: (stage: Stage) => Promise<void>) => async (scene: Scene) => {
  await using changes = await watching(scene);
  const next = nextOf(changes);
  await fault(scene.stage);
  for (const value of ["3", "4"]) await scene.other.put("a", value);
  same([await next, await nextOf(changes)], ["3", "4"]);
  same((await scene.stage.statuses("/watch")).length > 1, true);
};

export const watches: Cases = {
  "a watch resumes after a broken connection": resumesAfter(async (stage) => stage.cut()),
  "a watch resumes after a clean end": resumesAfter(async (stage) => stage.endAnswers()),
  "a watch resumes after silence": resumesAfter(async (stage) => stage.silence()),
  "a watch resumes after a restart": resumesAfter(async (stage) => stage.restart("kept")),

  async "a watch reports deleted history, or lists again"({ client, ask }) {
    for (const value of ["1", "2", "3"]) await client.put("a", value);
    await ask("POST", "/compaction", { revision: 4 });
    same(await codeOf(client.watch({ key: "a" }, { after: 1 }).next()), "revision-compacted");
    await using changes = client.watch({ key: "a" }, { after: 1, relist: true });
    same([await nextOf(changes), await nextOf(changes)], ["reset", "3"]);
  },

  async "a watch reports a server that was emptied"(scene) {
    const failed = codeOf((await watching(scene)).next());
    await scene.stage.restart("emptied");
    same(await failed, "reset");
  },

  async "leaving the loop and closing the client end the request"(scene) {
    await (await watching(scene)).return();
    await scene.stage.ended("/watch");
    const waiting = (await watching(scene)).next();
    scene.client.close();
    await scene.stage.ended("/watch");
    same([(await waiting).done, await scene.stage.statuses("/watch")], [true, [200, 200]]);
  },
};
