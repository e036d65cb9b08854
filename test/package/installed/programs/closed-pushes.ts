/**
 * J71: the requests of pushed jobs close, as at a restart of Synod. A handler that stops at its signal returns half a
 * result, which must not count. A handler that has only copied and logged its job finishes, and its result must count.
 */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { setMaxListeners } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import { text } from "node:stream/consumers";
import { inspect } from "node:util";
import type { RunningJob } from "../../../../src/client/index.ts";
import { listen, options, serve, Synod, untilNone, url, uses } from "./common.ts";

const synod = new Synod(url, options);
const secret = `whsec_${randomBytes(32).toString("base64")}`;
const names = [...Object.keys(uses), "copy"];
const unstarted = new Set(names);
const unanswered = new Set(names);

async function handle(job: RunningJob<string>): Promise<string> {
  unstarted.delete(job.data);
  const use = uses[job.data];
  if (use !== undefined) {
    await use(job.signal).catch(() => undefined);
    return "half";
  }
  inspect({ ...job }, { depth: 5 });
  await untilNone("these handlers have not stopped", () => [...unanswered].filter((name) => name !== "copy"));
  return "whole";
}

const jobs = serve({ import: handle }, { secret, synod, onFailure: () => undefined });
const closed = new AbortController();
setMaxListeners(names.length, closed.signal);

/** Like a replica that has restarted, Synod gets no response to a push. */
async function receive(incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
  if (incoming.method !== "POST") return void outgoing.end();
  const body = await text(incoming);
  const headers = incoming.headers as Record<string, string>;
  const request = new Request("http://127.0.0.1", { method: "POST", headers, body, signal: closed.signal });
  await jobs(request);
  unanswered.delete((JSON.parse(body) as { data: string }).data);
}

const appUrl = await listen((incoming, outgoing) => void receive(incoming, outgoing));
await synod.queue("import").update({ lease: 600, concurrency: 20, push: { url: appUrl, secret, timeout: 600 } });
const added = await Promise.all(names.map(async (name) => synod.enqueue("import", name)));
await untilNone("these jobs have not started", () => [...unstarted]);

closed.abort();
await untilNone("these handlers have not returned", () => [...unanswered]);
const found = await Promise.all(added.map(async ({ id }) => synod.job(id)));
const done = found.filter(({ state }) => state === "done").map(({ data, result }) => ({ data, result }));
assert.deepEqual(done, [{ data: "copy", result: "whole" }]);
process.exit();
