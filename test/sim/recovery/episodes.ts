/** What happens before the loss: backups, and partitions that leave the sources in different states. */
import { systemNamespace } from "../../../src/support/names/system-namespace.ts";
import type { ApiDriver } from "../actors/api/driver.ts";
import type { Clients } from "./clients.ts";
import type { Deployment } from "./deployment.ts";
import type { Operator } from "./operator.ts";

export interface Stage {
  readonly deployment: Deployment;
  readonly api: ApiDriver;
  readonly clients: Clients;
  readonly operator: Operator;
}

async function backUp({ operator }: Stage): Promise<void> {
  await operator.run(["backup", operator.directory, "--all"]);
}

/** Leaves one region with the only vote for a proposal. @returns the decision's path. */
async function leaveLoneVote({ deployment, api, clients }: Stage, region: string): Promise<string> {
  const { network, regions } = deployment.first;
  const { path, body } = clients.proposal(clients.newDecision());
  const subject = `decision/${path.split("/").at(-1) ?? ""}`;
  // The promises still reach the proposer, but its accepts do not leave the region.
  deployment.onAcceptorStep = ({ request }) => {
    if (request.type !== "protocol" || request.body.subject !== subject) return;
    for (const other of regions) if (other !== region) network.cut(region, other);
    deployment.onAcceptorStep = () => undefined;
  };
  const request = new Request(`http://synod${path}`, { method: "PUT", body: String(body) });
  const gateway = deployment.first.gateway(region);
  gateway.fetch(request, () => undefined);
  await api.pause(700);
  gateway.restart();
  return path;
}

/** The other regions choose another value than a lone vote has. A backup may be taken in between. */
async function outvote(stage: Stage, region: string, withBackup: boolean): Promise<void> {
  const { deployment, clients } = stage;
  const path = await leaveLoneVote(stage, region);
  if (withBackup) {
    deployment.first.network.heal();
    await backUp(stage);
  }
  deployment.isolate([region]);
  await clients.insist(clients.proposal(path));
  // A gateway that has not cached the decision could complete it, which would replace the lone vote.
  deployment.first.network.heal();
}

async function changeTokens({ clients }: Stage): Promise<void> {
  await clients.revokeToken();
  await clients.createToken();
}

async function useLateNamespace({ clients }: Stage): Promise<void> {
  if (clients.namespaces.includes("late")) return;
  await clients.insist(clients.writeIn("late"));
  clients.namespaces.push("late");
}

/** Runs a random history up to the loss. It may end while the survivors are cut off. */
export async function beforeTheLoss(stage: Stage): Promise<void> {
  const { deployment, api, clients } = stage;
  const { world, survivors, doomed } = deployment;
  for (const namespace of clients.namespaces) await clients.insist(clients.writeIn(namespace));
  if (world.chance(0.8)) for (let count = 0; count < 3; count += 1) await clients.createToken();
  clients.begin();
  const episodes = [
    async () => outvote(stage, world.pick(survivors), false),
    async () => outvote(stage, world.pick(doomed), true),
    async () => backUp(stage),
    async () => changeTokens(stage),
  ];
  const someEpisodes = async (most: number): Promise<void> => {
    for (let left = Math.floor(world.between(0, most + 1)); left > 0; left -= 1) {
      await world.pick(episodes)();
      await api.pause(world.between(0, 1_500));
    }
  };
  await someEpisodes(2);
  if (world.chance(0.6)) await outvote(stage, world.pick(survivors), false);
  if (world.chance(0.9)) await backUp(stage);
  if (world.chance(0.6)) await useLateNamespace(stage);
  if (world.chance(0.6)) await changeTokens(stage);
  await someEpisodes(1);
  await api.pause(world.between(500, 3_000));
  if (world.chance(0.5)) return;
  // Some or all survivors fall behind the others, and perhaps behind the last backup.
  deployment.isolate(world.chance(0.7) ? survivors : survivors.slice(0, 1));
  await api.pause(world.between(2_000, 6_000));
  if (world.chance(0.7)) await backUp(stage);
}

/** A history without a backup, in which the survivors' replicas of `_system` never learn the name `shop`. */
export async function hideNewNamespace({ deployment, api, clients }: Stage): Promise<void> {
  await clients.insist(clients.writeIn("default"));
  await clients.createToken();
  await api.pause(3_000);
  for (const region of deployment.survivors) deployment.clusters.get(systemNamespace)?.replica(region).setUp(false);
  await clients.insist(clients.writeIn("shop"));
  clients.begin();
  await api.pause(3_000);
}
