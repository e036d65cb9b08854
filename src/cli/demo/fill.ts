/**
 * The data of `synod start --demo`: an online shop. Uses only the client library, so it fills any Synod. It registers no
 * check that calls an address, and no queue that pushes.
 */
import type { Synod } from "../../client/index.ts";
import { contend } from "./contenders.ts";
import { startJobs } from "./jobs.ts";
import { writeKeys } from "./keys.ts";
import { registerServices } from "./services.ts";

/**
 * Resolves when all demo data exists. The demo's workers and lock holders keep running until `signal` aborts. Close the
 * client after that, to stop its lease renewals.
 */
export async function fillDemo(synod: Synod, signal: AbortSignal): Promise<void> {
  await writeKeys(synod, signal);
  await synod.limit("login/customer-1017", { limit: 5, per: 3600, cost: 5 });
  await synod.limit("api/warehouse", { limit: 10_000, per: 86_400, cost: 3_200 });
  await Promise.all([registerServices(synod, signal), contend(synod, signal), startJobs(synod, signal)]);
}
