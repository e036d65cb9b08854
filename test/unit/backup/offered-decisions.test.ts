/** Which decisions a restore sends from several backups. */
import { expect, it } from "vitest";
import { backupOf, offered } from "./offering.ts";

it("[Y13] offers each vote and the first chosen value, of the latest history that has the decision", async () => {
  const vote = { ballot: [1, "p", "p"] };
  const sent = await offered(
    backupOf("vote", "new", ["b", "z"], vote),
    backupOf("first", "new", ["a", "b"]),
    backupOf("vote", "new", ["a"], vote),
    backupOf("other", "old", ["a", "c", "z"]),
    backupOf("unknown", null, ["b", "c", "z"]),
  );
  expect(sent).toEqual(["b=vote", "z=vote", "a=first", "b=first", "a=vote", "c=other", "z=unknown"]);
});
