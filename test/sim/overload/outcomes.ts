/** Compares what the clients of a load were told with what Synod has stored (SPEC U1). */
import { home, type QuietApp } from "../gray/quiet-app.ts";
import type { Ending, Kind } from "./clients.ts";

interface Told {
  readonly id: string;
  readonly ending: Ending;
}

/** Longer than all calls of a gateway, and than its work after a response. */
const restMs = 40_000;

/** Lets the queues drain, because a call in a queue can still take effect. Then lifts their limit. */
async function calmDown({ world, cluster: { queues } }: QuietApp): Promise<void> {
  queues.stallShare = 0;
  queues.callMs = 0;
  await world.run(queues.longestWaitMs + restMs);
}

/** @throws {Error} unless each acknowledged write is stored, and none that was reported as `not-applied`. */
export async function checkOutcomes(app: QuietApp, kind: Kind, calls: readonly Told[]): Promise<void> {
  if (kind !== "proposals" && kind !== "puts") return;
  await calmDown(app);

  const valueIn = (text: string): unknown => (kind === "puts" ? text : (JSON.parse(text) as { value: unknown }).value);
  const gateway = app.newGateway(home);
  const check = async ({ id, ending }: Told): Promise<void> => {
    const path = kind === "puts" ? `/kv/${id}` : `/decisions/${id}`;
    const { status, text } = await app.ask({ method: "GET", path, isLocal: true }, gateway);
    if (status !== 200 && status !== 404) throw new Error(`[liveness] after the load, ${path} gives ${text}`);

    const isStored = status === 200 && valueIn(text) === id;
    if (ending === "succeeded" && !isStored) throw new Error(`[U1] the acknowledged write of ${path} is lost`);
    if (ending === "not-applied" && status === 200) throw new Error(`[U1] ${path} was not-applied, but is stored`);
  };
  await app.finish(async () => Promise.all(calls.filter(({ ending }) => ending !== "unknown").map(check)));
}
