/** Objects that have been evicted, and need time to start. */
import type { Cluster } from "../cluster.ts";

export function putToSleep(object: Cluster["objects"][number], startMs: number): void {
  object.restart();
  object.hang.sleep(startMs);
}

/** Sometimes evicts all objects, as a deployment does. A few starts take longer than the timeout of a call. */
export function injectSleep({ world, objects }: Cluster): void {
  if (!world.chance(0.15)) return;
  const longestMs = world.pick([300, 1_200, 3_000]);
  for (const object of objects) if (object.up) putToSleep(object, world.between(longestMs / 2, longestMs));
}
