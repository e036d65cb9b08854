/** `onFailure` of pushed jobs. A platform may stop the hook's work once the response is sent. */
import { setTimeout as sleep } from "node:timers/promises";
import { Webhook } from "standardwebhooks";
import { expect, it } from "vitest";
import { serve } from "../../../src/client/index.ts";
import { scripted, silent } from "./scripted-server.ts";

it("the response to a failed job waits for onFailure", async () => {
  const secret = `whsec_${btoa("k".repeat(32))}`;
  const order: string[] = [];
  const onFailure = async (): Promise<void> => void order.push(await sleep(10, "hook"));
  const mail = (): never => {
    throw new Error("no mailbox");
  };
  const respond = serve({ mail }, { secret, synod: scripted(silent).client, onFailure });
  const job = { id: "mail:2-0", token: 3, attempt: 1, data: null, checkpoint: null };
  const [body, now] = [JSON.stringify({ ...job, namespace: "default", lease: 15, pushTimeout: 60 }), new Date()];
  const headers = {
    "webhook-id": "job_default_2-0",
    "webhook-timestamp": String(Math.floor(now.getTime() / 1000)),
    "webhook-signature": new Webhook(secret).sign("job_default_2-0", now, body),
  };
  const { status } = await respond(new Request("http://127.0.0.1", { method: "POST", headers, body }));
  order.push(`response ${status}`);
  expect(order).toEqual(["hook", "response 500"]);
});
