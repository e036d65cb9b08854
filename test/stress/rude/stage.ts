/** A namespace in which clients play, and the valid requests that prepare their scenes. */
import { verbs } from "../../../src/tokens/rules.ts";
import type { Sender } from "../requests/encoding.ts";
import { isRecord } from "../requests/fields.ts";
import { describe, sendPatiently } from "../requests/judge.ts";
import { jsonOf } from "../requests/routes.ts";
import { validRequest } from "../requests/stage.ts";
import type { Call } from "./subjects.ts";

export const spareNamespace = "spare";

export interface Stage {
  readonly root: Sender;
  /** It has an API token. The gateway supervises the waits of such a token, which takes further calls. */
  readonly user: Sender;
  /** Sends valid requests to one gateway. They may be refused, because rude clients change the same things. */
  readonly callAt: (url: string) => Call;
}

export async function openStage(url: string, root: Sender): Promise<Stage> {
  const callAt: Stage["callAt"] = (gateway) => async (method, path, body) => {
    const reply = await sendPatiently(gateway, validRequest(root, method, path, body));
    // etcd and Consul refuse some requests with 500. A real internal error is in the server's log.
    if (reply.ending !== "complete" || reply.status > 500)
      throw new Error(`the valid request ${method} ${path} got ${describe(reply)}`);
    const json = jsonOf(reply.text);
    return isRecord(json) ? json : {};
  };

  const rules = Object.entries(verbs)
    .filter(([on]) => on !== "tokens" && on !== "operator")
    .map(([on, may]) => ({ ns: root.namespace, on, may }));
  const token = await callAt(url)("POST", "/tokens", { name: root.namespace, rules });
  if (typeof token["secret"] !== "string") throw new Error(`no API token was created: ${JSON.stringify(token)}`);
  return { root, user: { ...root, secret: token["secret"] }, callAt };
}
