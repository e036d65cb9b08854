/**
 * The monthly bill of 50 instances that each renew every 10 s. The instances really send five renewals a second, from all
 * three regions, and no gateway remembers the leader. Each case has a Synod of its own. The `ttl` is 30 s, or 20 s for a
 * session. The counts include the later deletion of the log's entries. Each call counts as at least 50 ms awake.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Synod } from "../../src/client/index.ts";
import { pause } from "../../test/support/processes/gateway.ts";
import { print, printTable } from "../../test/support/measuring/report.ts";
import { Client } from "../../test/support/cost/client.ts";
import { startCounted } from "../../test/support/cost/counted.ts";
import {
  difference,
  requestsByKind,
  requestsIn,
  rowsByTable,
  rowsWrittenIn,
  slotsIn,
  variablesHeader,
  workerRequestsIn,
  type Counts,
} from "../../test/support/cost/counts.ts";
import { monthlyBill } from "../../test/support/cost/prices.ts";

const [instances, everyMs, ttl] = [50, 10_000, 30];
const regions = ["wnam", "enam", "weur"];
/** About one round of the comparison of replicas. */
const countedMs = 3 * everyMs;
const monthMs = 30 * 86_400_000;
const namespace = "fleet";
const rootToken = "the-root-token-of-the-counted-fleet";

type Headers = Readonly<Record<string, string>>;

/** Starts one instance, which renews until the signal aborts. */
type Instance = (url: string, id: string, headers: Headers, signal: AbortSignal) => Promise<void>;

const address = { address: "10.0.0.1", port: 80 };

const library: Instance = async (url, instance, headers, signal) => {
  const synod = new Synod(url, { namespace, headers });
  await synod.register("web", { instance, ...address, ttl });
  await new Promise((resolve) => signal.addEventListener("abort", resolve));
  synod.close();
};

/** The worst case for API tokens: no gateway sees one twice within 10 s, so each renewal looks its token up. */
const withApiToken: Instance = async (url, name, headers, signal) => {
  const body = JSON.stringify({ name, rules: [{ ns: namespace, on: "services", may: ["read", "write"] }] });
  const created = await fetch(`${url}/tokens`, {
    method: "POST",
    headers: { ...headers, "content-type": "application/json" },
    body,
  });
  if (!created.ok) throw new Error(`POST /tokens: ${await created.text()}`);
  const { secret } = (await created.json()) as { readonly secret: string };
  await library(url, name, { ...headers, authorization: `Bearer ${secret}` }, signal);
};

type Ask = (method: string, path: string, body?: object) => Promise<string>;

/** @param begin returns the renewal. */
const overHttp =
  (begin: (ask: Ask, id: string) => Promise<() => Promise<unknown>>): Instance =>
  async (url, id, headers, signal) => {
    const client = new Client(url, namespace);
    let due = performance.now();
    const renew = await begin(async (method, path, body) => client.ask(method, path, body, headers), id);
    for (;;) {
      await pause((due += everyMs) - performance.now());
      if (signal.aborted) return;
      await renew();
    }
  };

const curl = overHttp(async (ask, id) => {
  const register = async () => ask("PUT", `/services/web/${id}`, { ...address, ttl });
  await register();
  return register;
});

const consulCheck = overHttp(async (ask, id) => {
  const check = { CheckID: id, TTL: `${ttl}s`, Status: "passing" };
  await ask("PUT", "/v1/agent/service/register", { ID: id, Name: "web", Check: check });
  return async () => ask("PUT", `/v1/agent/check/pass/${id}`);
});

const consulSession = overHttp(async (ask) => {
  const { ID } = JSON.parse(await ask("PUT", "/v1/session/create", { TTL: "20s" })) as { readonly ID: string };
  return async () => ask("PUT", `/v1/session/renew/${ID}`);
});

const etcd = overHttp(async (ask) => {
  const { ID } = JSON.parse(await ask("POST", "/v3/lease/grant", { TTL: ttl })) as { readonly ID: string };
  return async () => ask("POST", "/v3/lease/keepalive", { ID });
});

/** Each with its value of `SYNOD_RENEWALS_WAIT`. */
const cases: readonly (readonly [title: string, Instance, setting: string])[] = [
  ["library", library, "asked"],
  ["library", library, "never"],
  ["API tokens", withApiToken, "asked"],
  ...Object.entries({ curl, "Consul check": consulCheck, "Consul session": consulSession, etcd }).flatMap(
    ([title, instance]) => ["asked", "all"].map((setting) => [title, instance, setting] as const),
  ),
];

async function count(instance: Instance, setting: string) {
  const directory = mkdtempSync(join(tmpdir(), "synod-fleet-"));
  const synod = await startCounted(join(directory, "data"));
  const stop = new AbortController();
  const living: Promise<void>[] = [];
  try {
    await new Client(synod.url, namespace).put("first");
    const began = performance.now();
    for (let at = 0; at < instances; at += 1) {
      const variables = {
        SYNOD_HOME: regions[at % regions.length],
        SYNOD_RENEWALS_WAIT: setting,
        SYNOD_OPEN: "false",
        SYNOD_TOKEN: rootToken,
      };
      const headers = { [variablesHeader]: JSON.stringify(variables), authorization: `Bearer ${rootToken}` };
      const life = instance(synod.url, `i-${at}`, headers, stop.signal);
      // An error is thrown below, after which the runtime is stopped.
      life.catch(() => undefined);
      living.push(life);
      await pause(Math.max(0, began + ((at + 1) * everyMs) / instances - performance.now()));
    }
    // A digest writes the pending rows of the registrations, which would otherwise count as a cost of renewals.
    await new Client(synod.url, namespace).ask("GET", "/status?digest=true");
    await pause(everyMs / 2);
    const [before, from] = [await synod.reading(), performance.now()];
    await pause(countedMs);
    const [after, ms] = [await synod.reading(), performance.now() - from];
    stop.abort();
    await Promise.all(living);
    return { counts: difference(after.counts, before.counts), awakeMs: difference(after.awakeMs, before.awakeMs), ms };
  } finally {
    stop.abort();
    await synod.single.stop();
    rmSync(directory, { recursive: true, force: true });
  }
}

const listed = (parts: readonly (readonly [string, number])[], by: number): string =>
  parts.map(([what, n]) => `${what.replace(`${namespace}/`, "")} ${(n / by).toFixed(2)}`).join(", ");

/** @param only counts the cases whose title and setting begin with this, such as `curl all`. */
export async function printFleet(only: string): Promise<void> {
  const bills: string[][] = [];
  const parts: string[][] = [];
  for (const [title, instance, setting] of cases) {
    if (!`${title} ${setting}`.startsWith(only)) continue;
    const { counts, awakeMs, ms } = await count(instance, setting);
    const monthly = (of: (counts: Counts) => number): number => (of(counts) * monthMs) / ms;
    const slots = monthly((all) => slotsIn(all, regions.length));
    const use = {
      workerRequests: monthly(workerRequestsIn),
      objectRequests: monthly(requestsIn),
      // Each replica later deletes the batch, because it changed no key. Votes are overwritten.
      rowsWritten: monthly(rowsWrittenIn) + regions.length * slots,
      awakeObjects: Object.values(awakeMs).reduce((sum, one) => sum + one, 0) / ms,
    };
    const millions = [use.workerRequests, slots, use.objectRequests, use.rowsWritten].map((n) => (n / 1e6).toFixed(1));
    const dollars = [use, { ...use, awakeObjects: Object.keys(awakeMs).length }].map((one) =>
      monthlyBill(one).toFixed(2),
    );
    bills.push([title, setting, ...millions, use.awakeObjects.toFixed(2), ...dollars]);
    const each = [rowsByTable(counts), requestsByKind(counts)].map((found) => listed(found, ms / 1000));
    parts.push([title, setting, ...each, listed(Object.entries(awakeMs), ms)]);
  }
  print(
    `${instances} instances that each renew every ${everyMs / 1000} s, in millions a month, with later deletions:\n`,
  );
  const head = ["client", "SYNOD_RENEWALS_WAIT"];
  printTable([
    [...head, "requests", "slots", "calls", "rows", "objects awake", "$", "$ if no object sleeps"],
    ...bills,
  ]);
  printTable([[...head, "rows a second", "calls a second", "part of the time awake"], ...parts]);
}
