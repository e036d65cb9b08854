/** What operators do with versions. Each scenario ends with the current version in all regions. */
import { includes, released, type Release } from "../released/versions.ts";
import { regions } from "./deployment.ts";
import type { Operator, Scenario } from "./operator.ts";

/** The first and the last statement of the migration of a replica. */
const migrationStatements = ["^ALTER TABLE", "INTO formats"];

type StepsByName = Readonly<Record<string, Scenario["steps"]>>;

const upgrades = (from: Release): StepsByName => ({
  "leader-first": async (operator) => operator.deploy("current", ...(await operator.leaderFirst())),
  "leader-last": async (operator) => operator.deploy("current", ...(await operator.leaderFirst()).toReversed()),
  async rollback(operator) {
    await operator.deploy("current", ...regions);
    await operator.expectNewSemantics();
    const [leader] = await operator.leaderFirst();
    await operator.rollBack(from, leader);
    await operator.deploy("current", leader);
    await operator.rollBack(from, ...regions);
    await upgradeAtOnce(operator);
  },
  async "snapshot-for-release"(operator) {
    const [leader, second, third] = await operator.leaderFirst();
    await operator.deploy("current", leader, second);
    await operator.kill(third);
    await operator.forceSnapshot(third, async () => operator.deploy(from, third));
    await operator.deploy("current", third);
  },
});

/** The current version migrates the data of the release, which then refuses it. */
const withMigration = (from: Release): StepsByName => ({
  async "kill-during-migration"(operator) {
    const [leader, ...others] = await operator.leaderFirst();
    for (const statement of migrationStatements) await operator.killDuringMigration(leader, statement);
    // The migration is one transaction, so the data is still that of the release.
    await operator.deploy(from, leader);
    await operator.deploy("current", leader, ...others);
  },
  // The current version loads the snapshot of a release.
  async "upgrade-rollback-upgrade"(operator) {
    const [leader, second, third] = await operator.leaderFirst();
    await operator.deploy("current", third);
    await operator.rollBack(from, third);
    await operator.forceSnapshot(third, async () => operator.deploy("current", third));
    await operator.deploy("current", second, leader);
  },
});

/** The store keeps the format of the release until every region is upgraded. */
const withoutMigration = (from: Release): StepsByName => ({
  // The release continues from the rows that the current version wrote, and the reverse, without a snapshot.
  async "rollback-of-majority"(operator) {
    const [leader, second, third] = await operator.leaderFirst();
    await operator.deploy("current", leader, second);
    await operator.deploy(from, leader, second);
    await operator.deploy("current", leader, second, third);
    await operator.expectNewSemantics();
    await upgradeAtOnce(operator);
  },
  // Until the last region is upgraded, the release goes on. Then the current version loads its snapshot.
  async "upgrade-rollback-upgrade"(operator) {
    const [leader, second, third] = await operator.leaderFirst();
    await operator.deploy("current", third);
    await operator.deploy(from, third);
    await operator.kill(third);
    await operator.forceSnapshot(third, async () => operator.deploy("current", third));
    await operator.deploy("current", second, leader);
  },
});

function ofRelease(from: Release): readonly Scenario[] {
  const all = { ...upgrades(from), ...(includes(from, "0.3.0") ? withoutMigration(from) : withMigration(from)) };
  return Object.entries(all).map(([name, steps]) => ({
    name: `${from}/${name}`,
    from,
    async steps(operator) {
      if (includes(from, "0.2.0")) await operator.startJobs();
      await steps(operator);
    },
  }));
}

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

export const scenarios: readonly Scenario[] = [...released.flatMap(ofRelease), ...betweenReleases];
