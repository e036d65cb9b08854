/** The routes that say what is wrong: histories of attempts, reasons for waiting, and `/attention`. */
import type { Client } from "../client.ts";
import { add, claim, longLease, report } from "./jobs.ts";

export async function diagnosis(client: Client): Promise<void> {
  await client.send("configure", "PUT /queues/mail", { lease: longLease, attempts: 1, ordered: false });
  const dead = await add(client, "add", "mail", { data: 1 });
  const [attempt] = await claim(client, "claim", "mail");
  await report(client, "fail with a stack", {
    ...attempt,
    failed: { message: "no mailbox", stack: "at send (mail.ts:1:1)" },
  });
  await client.send("history of attempts", `GET /jobs/${dead}`);
  await client.settle();
  await client.send("attention", "GET /attention");
  await client.send("pause", "POST /queues/mail/pause");
  await add(client, "add an older job", "mail", { data: 2 });
  await client.send("reason for waiting", `GET /jobs/${await add(client, "add a newer job", "mail", { data: 3 })}`);
  await client.send("newest first", "GET /queues/mail/jobs?state=waiting&order=newest");
  await client.send("throughput", "GET /queues/mail?throughput=true");
  await client.send("define", "PUT /workflows/order", { steps: { paid: { event: "paid" } } });
  await client.send("start", "POST /workflows/order/runs", { key: "order-7" });
  await client.send("find a run", "GET /workflows/order/runs?key=order-7");
}
