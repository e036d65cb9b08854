import { startBridge, type RunningBridge } from "../etcd-bridge.ts";
import type { Resources } from "./resources.ts";

/** Starts a bridge that ends with `resources`, also if this process is killed. */
export async function startKeptBridge(
  resources: Resources,
  from: string,
  flags: readonly string[] = [],
): Promise<RunningBridge> {
  const bridge = await startBridge(from, flags);
  resources.keeper.keep(bridge.pid);
  const stop: RunningBridge["stop"] = async (signal) =>
    bridge.stop(signal).finally(() => resources.keeper.forget(bridge.pid));
  resources.add(async () => {
    await stop();
  });
  return { ...bridge, stop };
}
