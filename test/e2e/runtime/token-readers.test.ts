/**
 * Sends every route of every API a request with a token that may read everything, and compares all records.
 * A request that should write then goes out with a stronger token, and must change a record. Otherwise the case would
 * prove nothing. A new route appears here by its declaration.
 */
import { createExecutionContext, runInDurableObject, waitOnExecutionContext } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { beforeAll, expect, it } from "vitest";
import { unwrapped } from "../../../src/backup/wrapping.ts";
import { kinds, type Rule } from "../../../src/tokens/rules.ts";
import type { Bindings } from "../../../workers/bindings.ts";
import { addNamespace } from "../../../workers/features/tokens/namespaces.ts";
import gateway from "../../../workers/gateway.ts";
import { freshNamespace } from "../../runtime/api.ts";
import { contextWith } from "../../runtime/contexts.ts";
import { ClientEnd } from "../../runtime/sockets.ts";
import { bearer, createToken, type TestToken } from "../../runtime/tokens.ts";
import { replicaOf } from "../../runtime/watching.ts";
import { ownSession, type Sample } from "../../runtime/features/tokens/cases.ts";
import { attempts, ownNamespace, type Attempt } from "../../runtime/features/tokens/write-attempts.ts";

const rootSecret = "the-root-token-of-this-test";
const closed: Bindings = { ...env, SYNOD_OPEN: "false", SYNOD_TOKEN: rootSecret, SYNOD_AUDIT: "false" };
const readsAll = kinds.filter((on) => on !== "operator").map((on): Rule => ({ ns: "*", on, may: ["read"] }));

/** @param ns the path prefix of a namespace. */
async function send(ns: string, sample: Sample & Pick<Attempt, "message">, secret = rootSecret) {
  const { method, url, headers, body = null, message } = sample;
  const hangUp = new AbortController();
  const init = { method, headers: { ...headers, ...bearer(secret) }, body, signal: hangUp.signal };
  const path = url.startsWith("/namespaces/") ? url : ns + url;
  const response = await gateway.fetch(
    new Request(`https://synod.test${path}`, init),
    closed,
    createExecutionContext(),
  );
  const { status, webSocket } = response;
  if (webSocket !== null) {
    const end = new ClientEnd(response);
    if (message !== undefined) {
      end.send(message);
      await end.first((data) => String(data).includes('"results"'));
    }
    webSocket.close();
  }
  const isStream = status === 200 && /\/(watch|observe|events)\b/.test(url);
  const text = isStream || webSocket !== null ? "" : new TextDecoder().decode(await response.bytes());
  if (isStream) await response.body?.cancel();
  hangUp.abort();
  return { status, text };
}

interface Line {
  readonly space?: string;
  readonly key?: string;
  readonly [field: string]: unknown;
}

/** Everything that a backup has, and the revision. For a namespace that refuses a backup, its refusal. */
async function readBackup(ns: string): Promise<readonly Line[]> {
  const found: Line[] = [];
  for (let query: string | null = ""; query !== null;) {
    const { status, text } = await send(ns, { method: "GET", url: `/backup${query}` });
    expect([200, 410], text).toContain(status);
    if (status === 410) return [{ deleted: true }];
    const page = JSON.parse(text) as { revision: number; lines: Line[]; cursor: string | null };
    found.push({ revision: page.revision }, ...page.lines.map(unwrapped));
    query = page.cursor === null ? null : `?cursor=${encodeURIComponent(page.cursor)}`;
  }
  return found;
}

const countStagedPages = async (ns: string): Promise<number | null> =>
  runInDurableObject(replicaOf(ns), (_, { storage: { sql } }) => {
    const isStaging = sql.exec("SELECT 1 FROM sqlite_master WHERE name = 'restore_pages'").toArray().length > 0;
    return isStaging ? sql.exec("SELECT page FROM restore_pages").toArray().length : null;
  });

/**
 * The records of a namespace and of `_system`, which has the tokens, each as JSON. A backup lacks the regions and a
 * staged restore.
 */
async function readAllRecords(ns: string): Promise<ReadonlySet<string>> {
  const { epoch, regions } = JSON.parse((await send(ns, { method: "GET", url: "/regions" })).text) as Record<
    string,
    unknown
  >;
  const own = [...(await readBackup(ns)), { epoch, regions, stagedPages: await countStagedPages(ns) }];
  // The gateway may still be listing the namespaces of earlier tests. That also changes the revision, and adds outcomes.
  const system = (await readBackup("/ns/_system")).filter(({ space, key }) =>
    space === "system-namespace" ? `/ns/${key}` === ns : space !== undefined,
  );
  return new Set([...own, ...system].map((record) => JSON.stringify(record)));
}

/** Synod keeps the outcome of each write for some seconds. So a new outcome counts as a change, but a lost one does not. */
const changesBetween = (before: ReadonlySet<string>, after: ReadonlySet<string>): readonly string[] => [
  ...[...after].filter((record) => !before.has(record)),
  ...[...before].filter((record) => !after.has(record) && !record.includes('"type":"outcome"')),
];

/**
 * Creates the state in which a request takes effect, and waits for the writes that Synod adds by itself.
 * @returns a function that fills in the placeholders of a URL.
 */
async function prepare(ns: string, samples: readonly Sample[]): Promise<(url: string) => string> {
  const name = ns.slice("/ns/".length);
  if (samples.some(({ url }) => url === "/tokens")) await send("", { method: "DELETE", url: "/tokens/orders-api" });
  // Otherwise the gateway would list the namespace at some time after its first response.
  await addNamespace(
    contextWith((real) => real, ns),
    name,
  );
  await send(ns, { method: "GET", url: "/kv" });
  let session = crypto.randomUUID() as string;
  for (const sample of samples) {
    const { status, text } = await send(ns, sample);
    expect(status, text).toBeLessThan(300);
    if (sample.url === "/v1/session/create") session = (JSON.parse(text) as { readonly ID: string }).ID;
    // Synod plans a new schedule in a write of its own, which can follow the response.
    if (sample.url.startsWith("/schedules/"))
      await expect.poll(async () => readBackup(ns)).toContainEqual({ revision: 3 });
  }
  return (url) => url.replace(ownSession, session).replaceAll(ownNamespace, name);
}

/** Synod records the first use of a secret in each hour. This function lets that happen before records are compared. */
async function createUsedToken(rules: readonly Rule[]): Promise<TestToken> {
  const token = await createToken(rules);
  const execution = createExecutionContext();
  await gateway.fetch(new Request("https://synod.test/tokens/self", { headers: token.headers }), closed, execution);
  await waitOnExecutionContext(execution);
  return token;
}

let reader: TestToken;
beforeAll(async () => {
  reader = await createUsedToken(readsAll);
});

/** Each request that writes gets its own namespace. The others share one if they need the same data, to save time. */
const groups = [
  ...Map.groupBy(attempts, ({ writes, title, before }) => (writes ? title : JSON.stringify(before))).values(),
].map((group) => ({ ...(group[0] as Attempt), group, more: group.length > 1 ? ` and ${group.length - 1} more` : "" }));

/**
 * These tests initialize more than 100 namespaces, and each needs about 57 calls of `fsync`. On a disk that takes 50 ms for
 * each, several in a row miss the gateway's deadline. Such a test starts again in a fresh namespace. The condition has the
 * words of Synod, etcd and Consul for a missed deadline, so any other failure is final.
 */
const retry = { count: 10, condition: /answered in time|request timed out|No cluster leader/ };

for (const { title, more, group, before: preparation, writes } of groups) {
  it(`[Z34] [Z35] a token that may only read changes nothing with ${title}${more}`, { retry }, async () => {
    const ns = freshNamespace();
    const fillIn = await prepare(ns, preparation);
    const requests = group.map((one) => ({ ...one, url: fillIn(one.url) }));
    // Root has no stored token to revoke.
    const stronger =
      title === "DELETE /tokens/self"
        ? (await createUsedToken([{ ns: "*", on: "tokens", may: ["write"] }])).secret
        : rootSecret;
    const before = await readAllRecords(ns);

    for (const request of requests) {
      const atItself = request.url.replace("/tokens/orders-api", `/tokens/${reader.id}`);
      for (const url of new Set([request.url, atItself])) await send(ns, { ...request, url }, reader.secret);
    }
    expect(changesBetween(before, await readAllRecords(ns))).toEqual([]);
    const self = await send(ns, { method: "GET", url: "/tokens/self" }, reader.secret);
    expect(JSON.parse(self.text)).toMatchObject({ id: reader.id });

    if (!writes) return;
    const request = requests[0] as Attempt;
    const { status, text } = await send(ns, request, stronger);
    expect(status < 300 || status === request.status, `the stronger token got ${status} ${text}`).toBe(true);
    const advice =
      "declare `changesNothing`, or give write-attempts.ts a request that writes (`completions`) or a reason (`notShown`)";
    const changes = changesBetween(before, await readAllRecords(ns));
    expect(changes, `the stronger token got ${text}, and nothing changed: ${advice}`).not.toEqual([]);
  });
}

it("[Z35] only a token that may only read in the namespace is refused the renewal of a lease", async () => {
  const ns = freshNamespace();
  const name = ns.slice("/ns/".length);
  const reads: Rule = { ns: name, on: "keys", may: ["read"] };
  const renewWith = async (rules: readonly Rule[]): Promise<number> => {
    const { secret } = await createToken(rules);
    await send(ns, { method: "POST", url: "/v3/lease/grant", body: '{"ID":7,"TTL":3600}' }, secret);
    return (await send(ns, { method: "PUT", url: "/leases/7" }, secret)).status;
  };
  expect({
    reader: await renewWith([reads]),
    writer: await renewWith([{ ...reads, may: ["write"] }]),
    locker: await renewWith([{ ns: name, on: "locks", may: ["read", "write"] }]),
    writerElsewhere: await renewWith([reads, { ns: "elsewhere", on: "keys", may: ["write"] }]),
  }).toEqual({ reader: 403, writer: 200, locker: 404, writerElsewhere: 403 });
});
