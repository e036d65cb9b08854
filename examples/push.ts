/**
 * A web server of `node:http` that gets its jobs from Synod. Start Synod with `--checks private`, so that it may call
 * this machine.
 */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { serve, Synod } from "synod";
import type { RunningJob } from "synod";

const synod = new Synod(process.env["SYNOD_URL"] ?? "http://127.0.0.1:8787", { token: process.env["SYNOD_TOKEN"] });
const secret = process.env["PUSH_SECRET"] ?? `whsec_${randomBytes(32).toString("base64")}`;

// 1. One handler for each queue. `jobs` is a function from a Request to a Response.
const handlers = {
  welcome(job: RunningJob<{ userId: string }>): unknown {
    console.log(`sending a mail to ${job.data.userId}`);
    return { sent: true };
  },
};
const jobs = serve(handlers, { secret, synod });

// 2. Pass the requests to `jobs`. With a web framework, this is one line.
async function respond(incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
  // Synod closes the request to stop a job.
  const closed = new AbortController();
  outgoing.on("close", () => closed.abort());
  const method = incoming.method ?? "GET";
  const headers = incoming.headers as Record<string, string>;
  const body = method === "POST" ? await text(incoming) : null;
  const response = await jobs(new Request("http://app/jobs", { method, headers, body, signal: closed.signal }));
  outgoing.writeHead(response.status, Object.fromEntries(response.headers)).end(await response.text());
}
const server = createServer((incoming, outgoing) => void respond(incoming, outgoing).catch(() => outgoing.destroy()));
await once(server.listen(0, "127.0.0.1"), "listening");

// 3. Point the queue at the app. Synod tests a new URL, so the app must already be listening.
const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/jobs`;
await synod.queue("welcome").update({ push: { url, secret } });

// 4. Add a job, and wait for its result.
const { id } = await synod.enqueue("welcome", { userId: "user-17" });
const job = await synod.job(id, { wait: 30 });
console.log(job.state, job.result);

server.close();
