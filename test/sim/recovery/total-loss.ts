/**
 * The end of a run: all regions lose their storage, and clients may be faster than the operator. The directory then has
 * the sources of the first recovery, and perhaps backups of two histories (SPEC Y16).
 */
import { json } from "../actors/api/answers.ts";
import { violated } from "../violated.ts";
import { isOk } from "./clients.ts";
import { quietNamespace } from "./deployment.ts";
import type { Stage } from "./episodes.ts";

export const totalLossKinds = ["total-loss-recovered", "total-loss-refused", "total-loss-overtaken"];

export async function loseEverything({ deployment, api, clients, operator }: Stage): Promise<void> {
  const { world } = deployment;
  // Only the quiet namespace was never restored, so only its revision is low enough for clients to overtake it.
  const namespace = world.chance(0.7) ? quietNamespace : "shop";
  const target = [operator.directory, "--namespace", namespace];
  const write = world.chance(0.7) ? clients.writeIn(namespace) : null;
  const saved = clients.proposal(`/ns/${namespace}/decisions/saved`);
  for (const sent of write === null ? [saved] : [saved, write]) await clients.insist(sent);
  if ((await operator.run(["backup", ...target])) !== 0) violated("liveness", operator.output);

  // No message of the lost history is under way.
  await api.pause(10_000);
  deployment.loseEverything();
  const [writes, proposes] = [world.pick([0, 0, 1, 3, 3]), world.chance(0.3)];
  for (let count = 0; count < writes; count += 1) await clients.insist(clients.writeIn(namespace));
  if (proposes) await clients.insist(clients.proposal(saved.path));
  if (writes > 0 && namespace === quietNamespace) world.count("total-loss-overtaken");
  if (world.chance(0.3)) await operator.run(["backup", ...target]);

  const line = ["recover", ...target, "--yes"] as const;
  await operator.run(line, (step) => step.includes("/restore/") && world.chance(0.3));
  await api.pause(3_000);
  const code = await operator.run(line);
  world.count(code === 0 ? "total-loss-recovered" : "total-loss-refused");
  if (code !== 0) {
    if (writes === 0 && !proposes) violated("liveness", `an empty namespace is not recovered: ${operator.output}`);
    if (!operator.output.includes("--backup ")) violated("Y16", `the refusal offers no choice: ${operator.output}`);
    return;
  }
  deployment.restartGateways();
  const hasKey = write === null || isOk(await clients.insist({ method: "GET", path: write.path }));
  const decided = await clients.insist({ method: "GET", path: saved.path });
  if (!hasKey || json(decided.body)["value"] !== saved.body)
    violated("Y16", `the recovery has succeeded, but has passed over the backup of ${namespace}`);
}
