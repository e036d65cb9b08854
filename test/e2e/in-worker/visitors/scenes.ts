/** Steps that the tests of single visitors share. They use the routes of `worker/app.ts`. */
import { expect } from "vitest";
import { Synod } from "../../../../src/client/index.ts";
import type { Site } from "./site.ts";
import type { Visit, Visits } from "./visit.ts";

/** A client in the test's process, which reaches the app's Synod. */
export const clientOf = (site: Site): Synod => new Synod(`${site.url}/synod`, { timeout: 120 });

export const visitOf = async (site: Site, path: string): Promise<Visit | undefined> =>
  ((await site.visit("/visits")) as Visits)[path];

/**
 * The test takes the lock `name`. A visitor of the route waits for that lock, and leaves.
 * @returns a function that releases the test's lock.
 */
export async function leaveWhileWaiting(
  site: Site,
  synod: Synod,
  route: string,
  key: string,
  name = key,
): Promise<() => unknown> {
  const lock = await synod.lock(name, { ttl: 60 });
  const { leave } = await site.request(`/${route}/${key}`);
  await expect.poll(async () => (await synod.lockInfo(name)).waiting).toHaveLength(1);

  leave();
  await expect.poll(async () => visitOf(site, `/${route}/${key}`)).toMatchObject({ hasLeft: true });
  return async () => lock.release();
}
