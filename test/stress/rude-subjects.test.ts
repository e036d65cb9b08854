/** The suite `rude` must reach every wait and stream. The slow file sends its requests, and sees what they do. */
import { expect, it } from "vitest";
import { waitsOrStreams } from "./rude/subjects.ts";
import { allTargets, type Target } from "./rude/targets.ts";

const targets = await allTargets();

it("has a subject for each route that declares a stream or a wait", () => {
  const declaresWait = ({ route }: Target): boolean =>
    !route.name.includes(" /v1/") && route.fields.some(({ at }) => at.at(-1) === "wait");
  const lacking = targets.filter((one) => !waitsOrStreams(one.route.name) && (one.streams || declaresWait(one)));

  // These wait only for their own work, which no other client causes.
  expect(lacking.map(({ route }) => route.name)).toEqual([
    "DELETE /queues/{queue}",
    "DELETE /queues/{queue}/jobs",
    "POST /queues/{queue}/retry",
  ]);
});
