/** What operators do with versions. Each scenario ends with the current version in all regions. */
import { includes, oldestAndLatest, released, type Release } from "../released/versions.ts";
import { regions } from "./deployment.ts";
import type { Operator, Scenario } from "./operator.ts";
import { paymentsWithoutLateResults, payouts } from "./payouts.ts";

/** The first and the last statement of the migration of a replica. */
const migrationStatements = ["^ALTER TABLE", "INTO formats"];

/** The current version migrates this release's data when it opens it. Later data keeps its format until all regions are upgraded. */
const migratesAtOnce = (from: Release): boolean => !includes(from, "0.3.0");

/** Starting a cluster takes long, so each scenario has several parts. */
const upgrades: Readonly<Record<string, (operator: Operator, from: Release) => Promise<void>>> = {
  async "leader-first-and-rollback"(operator, from) {
    const [first, second] = await operator.leaderFirst();
    if (migratesAtOnce(from)) {
      // The migration is one transaction, so the data is still that of the release.
      for (const statement of migrationStatements) await operator.killDuringMigration(first, statement);
      await operator.deploy(from, first);
    } else {
      // The release continues from the rows that a majority with the current version wrote, without a snapshot.
      await operator.deploy("current", first, second);
      await operator.deploy(from, first, second);
    }
    await operator.deploy("current", ...(await operator.leaderFirst()));
    await operator.expectNewSemantics();
    const [leader] = await operator.leaderFirst();
    await operator.rollBack(from, leader);
    await operator.deploy("current", leader);
    await operator.rollBack(from, ...regions);
    await upgradeAtOnce(operator);
  },
  async "snapshot-for-release"(operator, from) {
    const [leader, second, third] = await operator.leaderFirst();
    await operator.deploy("current", leader, second);
    await operator.kill(third);
    await operator.forceSnapshot(third, async () => operator.deploy(from, third));
    await operator.deploy("current", third);
  },
  async "snapshot-of-release-and-leader-last"(operator, from) {
    const [, , third] = await operator.leaderFirst();
    await operator.deploy("current", third);
    if (migratesAtOnce(from)) await operator.rollBack(from, third);
    else {
      await operator.deploy(from, third);
      await operator.kill(third);
    }
    await operator.forceSnapshot(third, async () => operator.deploy("current", third));
    const others = (await operator.leaderFirst()).filter((region) => region !== third);
    await operator.deploy("current", ...others.toReversed());
  },
};

const ofRelease = (from: Release): readonly Scenario[] =>
  Object.entries(upgrades).map(([name, steps]) => ({
    name: `${from}/${name}`,
    from,
    async steps(operator) {
      if (includes(from, "0.2.0")) await operator.startJobs();
      await steps(operator, from);
    },
  }));

async function upgradeAtOnce(operator: Operator): Promise<void> {
  for (const region of regions) await operator.start(region, "current");
  await operator.expectAnswers(...regions);
}

/** 0.1.0 does not refuse the data of 0.2.0, so the current version must repair what the two leave. */
const betweenReleases: readonly Scenario[] = [
  {
    name: "0.1.0/0.2.0/rollback-of-all",
    from: "0.1.0",
    async steps(operator) {
      await operator.deploy("0.2.0", ...regions);
      for (const region of regions) await operator.start(region, "0.1.0");
      for (const region of regions) await operator.wake(region);
      await upgradeAtOnce(operator);
    },
  },
  ...[false, true].map((upgradesAgain): Scenario => ({
    name: `0.1.0/0.2.0/${upgradesAgain ? "rollback-and-upgrade" : "rollback-of-one"}`,
    from: "0.1.0",
    async steps(operator) {
      const [leader, second, third] = await operator.leaderFirst();
      await operator.deploy("0.2.0", third);
      await operator.start(third, "0.1.0");
      await operator.forceSnapshot(third);
      await operator.expectAnswers(third);
      const upgrade = async (): Promise<void> => operator.start(third, "current");
      await (upgradesAgain ? operator.expectWrongRows(third, "0.2.0", upgrade) : upgrade());
      await operator.expectAnswers(third);
      await operator.deploy("current", second, leader);
    },
  })),
  // A peer with 0.2.0 may have outdated keys itself, so its snapshot is not used.
  {
    name: "0.1.0/0.2.0/rollback-among-0.2.0",
    from: "0.1.0",
    async steps(operator) {
      const [leader, second, third] = await operator.leaderFirst();
      await operator.deploy("0.2.0", third);
      await operator.start(third, "0.1.0");
      await operator.forceSnapshot(third);
      await operator.expectAnswers(third);
      await operator.deploy("0.2.0", second, leader);
      await operator.start(third, "current");
      await operator.expectReloading(third);
      await operator.deploy("current", second);
      await operator.expectAnswers(third);
      await operator.deploy("current", leader);
    },
  },
];

/** J95: replicas of both versions follow the old rules until the last region is upgraded. */
const repairOfRuns: Scenario = {
  name: "0.7.0/repair-through-followers",
  from: "0.7.0",
  async steps(operator) {
    const [leader, second, third] = await operator.leaderFirst();
    for (const region of [second, leader]) {
      await operator.deploy("current", region);
      await operator.repairThroughFollowers(paymentsWithoutLateResults);
    }
    const stillStopping = await operator.failPayouts(third);
    await operator.deploy("current", third);
    await operator.expectNewSemantics();
    await operator.expectPayments(stillStopping, payouts);
    await operator.repairThroughFollowers(payouts);
  },
};

export const scenarios: readonly Scenario[] = [...released.flatMap(ofRelease), ...betweenReleases, repairOfRuns];

export const gateScenarios: readonly Scenario[] = [...oldestAndLatest(released).flatMap(ofRelease), repairOfRuns];
