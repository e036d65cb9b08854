/** Faults of the platform under a Checker, in a simulated deployment. */
import { expect, it, onTestFinished } from "vitest";
import { digestAtOnce } from "../../support/gateway/http.ts";
import { allAre, idsOf, is, Stage, type Episode } from "./episodes/stage.ts";
import { World } from "../world.ts";

/** Plays the episode after the instance `web` has begun to pass. */
async function played(episode: Episode): Promise<void> {
  onTestFinished(digestAtOnce());
  const stage = new Stage(new World(1), ["wnam", "enam", "weur"]);
  for (const checker of stage.checkers) {
    checker.isClamped = true;
    checker.setAlarms({});
  }
  await stage.play(async () => {
    await register(stage, "web");
    await stage.within(5_000, "S11", "a new instance passes", is("web", "passing"));
    await episode(stage);
  });
}

const register = async (stage: Stage, id: string, timeout = 1): Promise<unknown> =>
  stage.send("PUT", `/services/web/${id}`, stage.instance(stage.check(id, { interval: 3, timeout })));

it("[S7] a pause during a run does not count, although the clock shows each timer on time", async () =>
  played(async (stage) => {
    const { world, deployment, region } = stage;
    const before = await stage.send("GET", "/services/web/web");
    for (let round = 0; round < 8; round += 1) {
      for (const runs = world.counts["check-run"]; world.counts["check-run"] === runs;) await stage.sleep(4);
      deployment.site(region).process.suspend();
      await stage.sleep(4_000);
      deployment.site(region).process.resume();
      await stage.sleep(2_000);
    }
    expect(await stage.send("GET", "/services/web/web")).toBe(before);
  }));

it("[S11] a Checker goes on after each of its alarms has failed for minutes", async () =>
  played(async (stage) => {
    for (const checker of stage.checkers) checker.failingRows = new Error("the storage is overloaded");
    await stage.sleep(180_000);
    for (const checker of stage.checkers) checker.failingRows = null;
    stage.set("web", "refuses");
    await stage.within(9_000, "S11", "a dead instance is critical", is("web", "critical"));
  }));

it("[S11] frequent registrations do not put off an alarm that is late", async () =>
  played(async (stage) => {
    for (const checker of stage.checkers) checker.setAlarms({ lateMs: 3_000, leastMs: 2_000 });
    stage.deployment.spawn(async () => {
      for (; ; await stage.sleep(200)) await register(stage, "web");
    });
    await stage.sleep(3_000);
    await register(stage, "new");
    await stage.within(14_000, "S11", "a new instance passes", is("new", "passing"));
  }));

it("[S11] /status warns while targets that hang make checks late", async () =>
  played(async (stage) => {
    expect(await stage.send("GET", "/status")).not.toContain("health checks");
    const crowd = idsOf(20);
    for (const id of crowd) stage.set(id, "hangs");
    await Promise.all(crowd.map(async (id) => register(stage, id, 3)));
    await stage.during(20_000, "S11", "a target that answers passes", allAre(["web"], "passing"));
    const status = await stage.send("GET", "/status");
    expect(status).toMatch(/health checks in \w+ run up to \d+ s late: 20 of 21 targets/);
    expect(status).toMatch(/6 divided by their response time.*`synod check`.*shorter timeouts/);
  }));
