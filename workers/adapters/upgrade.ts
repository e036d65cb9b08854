/** Passes a WebSocket on to a replica of this process or deployment. */
import { isLocationHint } from "../config.ts";
import { keepAlive, type Caller } from "./keep-alive.ts";
import type { ObjectAddress } from "./port.ts";
import { callAndNoteFailure } from "./refused-calls.ts";

/** The header with which a replica refuses a WebSocket if the namespace has moved. It lists the new regions (M22). */
export const regionsHeader = "synod-regions";

/** The gateway's clock. Other calls of objects have it as their last argument (W6). */
export const sentAtHeader = "synod-sent-at";

/**
 * @param message the parameters of the watch, as text.
 * @returns null when another process holds the replica, because entrypoints do not accept WebSockets.
 * @throws the platform's error when the object cannot be reached.
 */
export async function upgradeHere(
  caller: Caller,
  { namespace, region }: ObjectAddress,
  message: string,
): Promise<Response | null> {
  const { env } = caller;
  if (!isLocationHint(region) || env[`PEER_${region.replaceAll("-", "_")}`] !== undefined) return null;
  const id = env.REPLICA.idFromName(`${namespace}/${region}`);
  const stub = env.REPLICA.get(id, { locationHint: region, retry: { maxRetries: 0 } });
  const url = `http://replica/watch/${namespace}/${region}?${encodeURIComponent(message)}`;
  const headers = { upgrade: "websocket", [sentAtHeader]: String(Date.now()) };
  return keepAlive(
    caller,
    callAndNoteFailure("client", { namespace, region }, () => stub.fetch(url, { headers })),
  );
}
