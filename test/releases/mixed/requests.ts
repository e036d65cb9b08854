/**
 * What the test of mixed versions sends besides the recorded requests of `test/releases/recorded`. Together they must use each
 * part of the gateway's messages to replicas. `parts.ts` explains the names of the parts.
 */
import assert from "node:assert/strict";
import type { Client, Headers } from "../recorded/client.ts";
import { listIn, numberIn, textIn } from "../recorded/json.ts";

/** @param client has a fresh namespace. @param holder the header of an API token with `holderRules`. */
export type Requests = (client: Client, holder: Headers) => Promise<unknown>;

/** Each of these requests must succeed, whichever side has the older version. */
export const furtherRequests: Readonly<Record<string, Requests>> = {
  decisions,
  lookups,
  registrations,
  locks,
  renewals,
  jobs,
  "conditions of retries and starts": conditions,
  "cancels that clean up": cancelWithCleanUp,
  "schedules that clean up": scheduleWithCleanUp,
  expires,
  "times of changes": timesOfChanges,
  restore,
  reload,
};

/**
 * By part: requests that need newer semantics than the last release has. Over its objects, the last response must be
 * 503 `unknown-semantics`. An entry also covers the parts below its own. After a release, move it to `furtherRequests`.
 */
export const newerRequests: Readonly<Record<string, Requests>> = {};

/** Like `newerRequests`, but only some values of their parts are new. So other requests must still send these parts. */
export const newerValues: Readonly<Record<string, Requests>> = {};

/** By part: why no request sends it. An entry also covers the parts below its own. */
export const notSent: Readonly<Record<string, string>> = {
  "command.again": "only a replica adds it, to a write that had a temporary refusal",
  "write.expire": "only a replica ends an expired lease",
  "write.expire-keys": "only a replica ends expired keys",
  "write.grace": "only a replica renews a lease after an outage",
  "write.revoke.atMost": "the replica adds it to the command for a lease with many keys",
  "write.restore.close": "it reaches only acceptors, as the first batch after a lost majority",
  "write.jobs.claim": "only a replica sends it, to push jobs. A gateway sends its claims inside `exchange`",
  "write.jobs.configure": "only old logs have it. Gateways send the commands of `write.jobs.queue` instead",
  "write.jobs.queue.makeStrict": "only a replica sends it, after a push",
  "write.jobs.queue.tend": "only a replica's timer sends it",
  "write.jobs.run.wake": "only a replica's timer sends it",
  "write.jobs.schedule.fire": "only a replica's timer sends it",
};

/** By part: why it is still decoded, although the current gateway does not send it. */
export const noLongerSent: Readonly<Record<string, string>> = {
  "write.jobs.schedule.set.extended": "stored logs have it",
  "write.jobs.run.defineWithUndo": "the logs of 0.15.0 have it",
};

export const holderRules = (ns: string): readonly object[] => [
  ...["keys", "locks", "services"].map((on) => ({ ns, on, may: ["read", "write"] })),
  { ns, on: "jobs", prefix: "own-", may: ["read", "add", "work", "manage"] },
];

const web = { address: "127.0.0.1", port: 8080, region: "wnam", ttl: 6000 };

async function lookups(client: Client, holder: Headers): Promise<void> {
  const get = async (path: string) => client.send(path, `GET ${path}`, undefined, holder);
  for (const name of ["web-1", "web-2"]) await client.send(name, `PUT /services/web/${name}`, web, holder);
  await client.settle();

  await get("/services/web?order=round-robin");
  const firstPage = await get("/services/web?order=name&limit=1");
  await get(`/services/web?order=name&limit=1&cursor=${textIn(firstPage.body, "cursor")}`);
  for (const state of ["passing", "warning"]) await get(`/v1/health/state/${state}`);

  for (const path of ["/services/web", "/services", "/kv"]) {
    for (const age of ["", "&max-age=0", "&max-age=60000"]) await get(`${path}?consistency=local${age}`);
  }

  // Concurrent lookups share a call.
  await Promise.all(Array.from({ length: 24 }, async (_, at) => get(`/services/web?tag=${at}`)));
}

async function registrations(client: Client, holder: Headers): Promise<void> {
  const beat = { kind: "ttl", id: "beat", ttl: 6000 };
  const checked = { ...web, checks: [beat, { kind: "plain", id: "operator" }] };
  const path = "/services/web/web-1";

  await client.send("register", `PUT ${path}`, checked, holder);
  await client.send("pass", `PUT ${path}/checks/beat`, { status: "passing" }, holder);
  await client.send("register again", `PUT ${path}`, checked, holder);
  await client.send("drop a check", `PUT ${path}`, { ...web, checks: [beat] }, holder);
  await client.send("remove", `DELETE ${path}`, undefined, holder);

  // After two conflicts, a registration takes a form that does not depend on the stored record.
  const ports = Array.from({ length: 8 }, (_, at) => 8081 + at);
  await Promise.all(
    ports.map(async (port) => client.send(`port ${port}`, `PUT ${path}`, { ...checked, port }, holder)),
  );

  const instance = { service: "web", instance: "web-2" };
  await client.send("register many", "POST /services", { register: [{ ...instance, ...checked }] }, holder);
  await client.send("remove many", "POST /services", { deregister: [instance] }, holder);
}

/** A lock with a long ttl takes other commands than one with a short ttl. */
async function locks(client: Client, holder: Headers): Promise<void> {
  for (const ttl of [60, 600]) {
    const path = `/locks/for-${ttl}`;
    const first = await client.send(`${ttl}: take`, `POST ${path}`, { ttl }, holder);
    const releaseForWaiter = async (): Promise<void> => {
      await client.until(`GET ${path}`, (body) => listIn(body, "waiting").length === 1);
      await client.send(`${ttl}: release`, `DELETE ${path}/${numberIn(first.body, "token")}`, undefined, holder);
    };

    const [second] = await Promise.all([
      client.send(`${ttl}: wait`, `POST ${path}`, { ttl, wait: 60 }, holder),
      releaseForWaiter(),
    ]);
    await client.send(`${ttl}: renew`, `PUT ${path}/${numberIn(second.body, "token")}`, undefined, holder);
  }
}

/** Renewals that may wait for others. */
async function renewals(client: Client, holder: Headers): Promise<void> {
  const lease = await client.send("grant", "POST /leases", { ttl: 600 }, holder);
  const lock = await client.send("lock", "POST /locks/a", { ttl: 600 }, holder);
  await client.send("register", "PUT /services/web/web-1", web, holder);

  const mayWait = { ...holder, "synod-renewal": "wait" };
  await Promise.all([
    client.send("renew the lease", `PUT /leases/${textIn(lease.body, "id")}`, undefined, mayWait),
    client.send("renew the lock", `PUT /locks/a/${numberIn(lock.body, "token")}`, undefined, mayWait),
    client.send("register again", "PUT /services/web/web-1", web, mayWait),
    client.send("renew the instance", "POST /services", { renew: [{ service: "web", instance: "web-1" }] }, mayWait),
  ]);
}

/** A run and a schedule store the queues that their API token may use. */
async function jobs(client: Client, holder: Headers): Promise<void> {
  await client.send("define", "PUT /workflows/own-flow", { steps: { only: { queue: "own-steps" } } }, holder);
  await client.send("start", "POST /workflows/own-flow/runs", {}, holder);
  for (const state of ["running", "cancelled"]) await client.send(state, `GET /workflows/own-flow/runs?state=${state}`);

  await client.send(
    "schedule",
    "PUT /schedules/own-year",
    { every: 31_536_000, job: { queue: "own-reports" } },
    holder,
  );
  await client.send("wait for a job", "POST /queues/own-empty/claims", { wait: 1 }, holder);
}

const saga = { steps: { book: { queue: "book" }, cancel: { queue: "cancel", onFailure: true, after: ["book"] } } };

async function cancelWithCleanUp(client: Client): Promise<void> {
  await client.send("store a saga", "PUT /workflows/trip", saga);
  const run = `/runs/${textIn((await client.send("start", "POST /workflows/trip/runs", {})).body, "id")}`;
  await client.send("cancel without the clean-up", `DELETE ${run}?clean-up=false`);
  await client.send("clean up", `DELETE ${run}?clean-up=true`);
}

async function scheduleWithCleanUp(client: Client): Promise<void> {
  await client.send("store a saga", "PUT /workflows/trip", saga);
  const yearly = { cron: "@yearly", zone: "UTC", overlap: "replace", cleanUp: true, run: { workflow: "trip" } };
  await client.send("set a schedule", "PUT /schedules/yearly", yearly);
}

async function conditions(client: Client): Promise<void> {
  await client.send("store a saga", "PUT /workflows/trip", saga);
  await client.send("store a workflow", "PUT /workflows/walk", { steps: { book: saga.steps.book } });
  const run = `/runs/${textIn((await client.send("start", "POST /workflows/walk/runs", {})).body, "id")}`;
  await client.send("cancel", `DELETE ${run}`);
  const ifEndedAt = numberIn((await client.send("read", `GET ${run}`)).body, "endedAt");
  await client.send("retry by force, on a condition", `POST ${run}/retry`, { force: true, ifEndedAt });

  const yearly = { cron: "@yearly", zone: "UTC", job: { queue: "reports" } };
  await client.send("set a schedule", "PUT /schedules/yearly", yearly);
  await client.send("start on a condition", "POST /schedules/yearly/start", { mayCancel: null });
}

async function expires(client: Client): Promise<void> {
  const tomorrow = Date.now() + 86_400_000;
  await client.send("put", `PUT /kv/a?expires=${tomorrow}`, "1");
  await client.send("add", "POST /txn", { else: [{ add: { key: "b", by: 1, expires: tomorrow } }] });
}

/** Groups of proposals (SPEC W4). The last one meets chosen values. */
async function decisions(client: Client): Promise<void> {
  for (const [round, ids] of ["abc", "def", "ghi", "jad"].entries()) {
    const proposals = Array.from(ids, (id) => ({ id, value: `${id}${round}` }));
    const { body } = await client.send(`propose ${ids}`, "POST /decisions", { proposals });
    const values = listIn(body, "results").map((result) => textIn(result, "value"));
    assert.deepEqual(values, ids === "jad" ? ["j3", "a0", "d1"] : proposals.map(({ value }) => value));
  }
  assert.equal(listIn((await client.send("list", "GET /decisions")).body, "decisions").length, 10);
}

async function timesOfChanges(client: Client): Promise<void> {
  await client.send("write", "PUT /kv/a", "1");
  await client.settle();

  const changes = await client.open("watch", "GET /watch?prefix=a&revision=2&times=true");
  await changes.until(2);
  changes.close();
}

async function restore(client: Client): Promise<void> {
  const line = { type: "key", key: "colour", value: "blue", createRevision: 2, modRevision: 7, version: 3 };

  await client.send("write", "PUT /kv/a", "1");
  await client.send("look for lost acceptors", "POST /restore/acceptors");

  await client.send("begin", "PUT /restore/staged/r1", { revision: 7, logTime: 1_700_000_000_000, replace: true });
  await client.send("upload", "PUT /restore/staged/r1/pages/0", `${JSON.stringify(line)}\n`);
  await client.send("finish", "POST /restore/staged/r1/finish", { pages: 1 });
  await client.send("read", "GET /kv/colour");
}

async function reload(client: Client): Promise<void> {
  await client.send("reload", "POST /doctor/reload", { region: "enam" });
}
