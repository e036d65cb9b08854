/** `GET /attention` in a namespace with very many queues. */
import { expect, it } from "vitest";
import { Site, attentionOf, namesOf } from "./attention-site.ts";

it("finds the one dead job among 10,000 queues with a few messages", async () => {
  const site = new Site();
  for (let at = 1; at < 10_000; at += 1) {
    site.store.do({
      type: "jobs",
      command: { type: "queue", command: { type: "update", queue: `q${at}`, changes: { paused: true } } },
    });
  }
  await site.addDead("z");
  site.store.asked.length = 0;
  expect(namesOf(await attentionOf(site.root))).toEqual(["dead-jobs z"]);
  expect(site.store.asked.length).toBeLessThan(40);
});
