/** Answers of the old acceptors reach a replica after a change of the set. Each simulated acceptor checks F5 itself. */
import { expect, it, onTestFinished } from "vitest";
import { changeRegions } from "../../../workers/features/regions/change.ts";
import { digestAtOnce, drawUuids } from "../../support/gateway/http.ts";
import { Stage } from "../platform/stage.ts";
import { World } from "../world.ts";

const put = { method: "PUT", path: "/kv/a", body: {} };

it("[M20] late answers to a check of the contact retire no new acceptor", async () => {
  for (const putBack of [digestAtOnce(), drawUuids(1)]) onTestFinished(putBack);
  const stage = new Stage(new World(1));
  const { cluster, world } = stage;
  // The counters of the old acceptors must exceed those of the new ones.
  for (let count = 0; count < 50; count += 1) await stage.call(put, "wnam");
  await stage.call(put, "weur");

  for (const acceptor of cluster.acceptors.values()) {
    const receive = acceptor.receive.bind(acceptor);
    acceptor.receive = (message, answer) => {
      if (!message.includes('"inquire"')) return receive(message, answer);
      world.count("late-answer");
      receive(message, (reply) => world.after(1_800, () => answer(reply)));
    };
  }
  // The follower checks the contact because the leader does not answer.
  const { hang } = cluster.replica("wnam");
  hang.begin();
  stage.send("weur", put);
  expect(await stage.passUntil(() => "late-answer" in world.counts, 2_000, 10)).toBe(true);
  hang.end();

  const request = { regions: cluster.regions, epoch: 0, id: "0123456789abc", allowSharedDataCentre: true };
  const results: unknown[] = [];
  cluster.gateway("enam").serve(
    async (context) => changeRegions(context, request),
    (result) => results.push(result),
  );
  await stage.pass(5_000);
  expect(results).toMatchObject([{ answer: { set: { epoch: 1 } } }]);
  await stage.call({ method: "GET", path: "/kv/a" }, "weur");
});
