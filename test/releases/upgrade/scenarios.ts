/** What operators do with versions. Each scenario ends with the current version in all regions. */
import { lastRelease, type Release } from "../recorded/versions.ts";
import { regions } from "./deployment.ts";
import type { Operator, Scenario } from "./operator.ts";

/** Starting a cluster takes long, so each scenario has several parts. */
const upgrades: Readonly<Record<string, (operator: Operator, from: Release) => Promise<void>>> = {
  async "leader-first-and-rollback"(operator, from) {
    const expectCleanUps = await operator.leaveCleanUps();
    const [first, second] = await operator.leaderFirst();
    // The release continues from the rows that a majority with the current version wrote, without a snapshot.
    await operator.deploy("current", first, second);
    await operator.expectOldSemantics();
    await operator.deploy(from, first, second);
    await operator.deploy("current", ...(await operator.leaderFirst()));
    await operator.expectNewSemantics();
    await expectCleanUps();
    await operator.expectRefusedRollback(from, ...regions);
    for (const region of regions) await operator.start(region, "current");
    await operator.expectAnswers(...regions);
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
    await operator.deploy(from, third);
    await operator.kill(third);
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
      await operator.startJobs();
      await steps(operator, from);
    },
  }));

/** Clients may get errors while a region runs a release before the last one. They must lose nothing. */
async function upgradeDirectly(operator: Operator): Promise<void> {
  const [leader, second, third] = await operator.leaderFirst();
  for (const region of [second, leader]) {
    await operator.start(region, "current");
    await operator.letClientsTry();
  }
  await operator.start(third, "current");
  await operator.expectAnswers(...regions);
  await operator.expectNewSemantics();
}

/** The first and the last statement of the migration of a store of format 1. */
const migrationStatements = ["^ALTER TABLE", "INTO formats"];

const direct: readonly Scenario[] = [
  {
    name: "0.1.0/direct",
    from: "0.1.0",
    async steps(operator) {
      const [leader] = await operator.leaderFirst();
      // A replica of this release stores a current record of an instance, but cannot read it.
      await operator.withoutLookups(async () => {
        // The migration is one transaction, so the data is still that of the release.
        for (const statement of migrationStatements) await operator.killDuringMigration(leader, statement);
        await operator.deploy("0.1.0", leader);
        await upgradeDirectly(operator);
      });
    },
  },
  {
    name: "0.14.0/direct-and-refused-rollback",
    from: "0.14.0",
    async steps(operator) {
      await operator.startJobs();
      await upgradeDirectly(operator);
      // The new semantics have raised the format of each store.
      const [leader] = await operator.leaderFirst();
      await operator.expectRefusedRollback("0.14.0", leader);
      await operator.expectRefusingAcceptor(leader);
      await operator.deploy("current", leader);
      await operator.expectRefusedRollback("0.14.0", ...regions);
      for (const region of regions) await operator.start(region, "current");
      await operator.expectAnswers(...regions);
    },
  },
];

/** A mixed cluster keeps the release's formats, so a snapshot in this direction repeats that of `snapshot-for-release`. */
const isRepeat = ({ name }: Scenario): boolean => name.endsWith("/snapshot-of-release-and-leader-last");

export const gateScenarios: readonly Scenario[] = ofRelease(lastRelease).filter((one) => !isRepeat(one));
export const restScenarios: readonly Scenario[] = [...ofRelease(lastRelease).filter(isRepeat), ...direct];
export const scenarios: readonly Scenario[] = [...gateScenarios, ...restScenarios];
