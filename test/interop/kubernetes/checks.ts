/** What `npm run suite -- kubernetes` does with a running control plane. Each check throws, or returns what it saw. */
import assert from "node:assert/strict";
import { hash, randomBytes } from "node:crypto";
import type { Api, List } from "./api.ts";
import { controllers, type ControlPlane } from "./control-plane.ts";
import type { Store } from "./store.ts";

const core = "/api/v1/namespaces/default";
const deployments = "/apis/apps/v1/namespaces/default/deployments";

const namesIn = (pages: readonly List[]): readonly string[] =>
  pages.flatMap(({ items }) => items.map(({ metadata }) => metadata.name));

const numbered = (prefix: string, count: number): readonly string[] =>
  Array.from({ length: count }, (_, at) => `${prefix}-${String(at).padStart(3, "0")}`);

async function inParallel<Item>(width: number, items: readonly Item[], use: (item: Item) => Promise<unknown>) {
  const shared = items.values();
  await Promise.all(
    Array.from({ length: width }, async () => {
      for (const item of shared) await use(item);
    }),
  );
}

/** Needs the controller manager for the ReplicaSet and its pods, and the scheduler for their node. */
async function scaleTo(plane: ControlPlane, replicas: number): Promise<void> {
  await plane.api.call("PATCH", `${deployments}/web`, { spec: { replicas } });
  await plane.until(`${replicas} pods have a node`, async () => {
    const { items } = await plane.api.list(`${core}/pods`);
    return items.length === replicas && items.every(({ spec }) => spec?.["nodeName"] === "node");
  });
}

export async function deployment(plane: ControlPlane): Promise<string> {
  // The node has no address, so nothing tries to reach it. Its pods tolerate that it never becomes ready.
  await plane.api.call("POST", "/api/v1/nodes", { metadata: { name: "node" }, status: { capacity: { pods: "100" } } });
  const labels = { app: "web" };
  const pod = {
    containers: [{ name: "web", image: "web" }],
    tolerations: [{ operator: "Exists" }],
    terminationGracePeriodSeconds: 0,
  };
  await plane.api.call("POST", deployments, {
    metadata: { name: "web" },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod } },
  });
  for (const replicas of [5, 2]) await scaleTo(plane, replicas);
  return "5 pods were created and scheduled, and 3 removed";
}

export async function customResource(plane: ControlPlane): Promise<string> {
  const { api } = plane;
  const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
  await api.call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
    metadata: { name: "widgets.example.com" },
    spec: {
      group: "example.com",
      scope: "Cluster",
      names: { plural: "widgets", kind: "Widget" },
      versions: [{ name: "v1", served: true, storage: true, schema }],
    },
  });
  const widgets = "/apis/example.com/v1/widgets";
  await plane.until("the definition is served", async () => (await api.send("GET", widgets)).status === 200);
  const watch = await api.watch(widgets);
  const widget = { apiVersion: "example.com/v1", kind: "Widget", metadata: { name: "one" }, spec: { size: 1 } };
  const created = await api.call("POST", widgets, widget);
  assert.equal((await api.send("POST", widgets, widget)).status, 409);
  await api.call("PUT", `${widgets}/one`, { ...created, spec: { size: 2 } });
  assert.equal((await api.send("PUT", `${widgets}/one`, { ...created, spec: { size: 3 } })).status, 409);
  assert.deepEqual((await api.list(widgets)).items[0]?.spec, { size: 2 });
  await api.call("DELETE", `${widgets}/one`);
  await plane.until("the watch has three events", () => watch.events.length >= 3);
  assert.deepEqual(watch.events, ["ADDED one", "MODIFIED one", "DELETED one"]);
  watch.close();
  return "created, changed, watched and deleted; a stale update got 409";
}

/** The API server lists ConfigMaps from its cache. Events have no cache, so each of their pages is a range of the store. */
const paged = { configmaps: {}, events: { involvedObject: { namespace: "paged" } } } as const;

export async function pagedLists(plane: ControlPlane): Promise<string> {
  const { api } = plane;
  await api.call("POST", "/api/v1/namespaces", { metadata: { name: "paged" } });
  for (const [kind, fields] of Object.entries(paged)) {
    const path = `/api/v1/namespaces/paged/${kind}`;
    const names = numbered("item", 50);
    await inParallel(10, names, async (name) => api.call("POST", path, { metadata: { name }, ...fields }));
    const undeleted = [...names];
    const pages = await api.pages(path, 12, async () => api.call("DELETE", `${path}/${undeleted.pop()}`));
    const items = (lists: readonly List[]): readonly string[] => namesIn(lists).filter((name) => names.includes(name));
    assert.equal(pages.length, 5);
    assert.deepEqual(items(pages), names);
    assert.deepEqual(items([await api.list(path)]), undeleted);
  }
  return "ConfigMaps and Events in 5 pages each, unaffected by deletions between the pages";
}

/** The API server can serve a current list from its cache only if the store answers progress requests. etcd 3.4.23 is too old. */
export async function listsFromCache({ api }: ControlPlane): Promise<string> {
  const served = await api.counter("apiserver_watch_cache_consistent_read_total", 'fallback="false"', 'success="true"');
  assert.ok(served > 0, "no current list came from the cache");
  return `${served} current lists came from the API server's cache`;
}

const secretBytes = 1_000_000;
/** On a busy machine, a large write can exceed the time in which Synod responds. */
const attemptsOfWrite = 5;

/** Secrets with random content, and the hashes of what was stored. */
export class Secrets {
  timeouts = 0;
  readonly #api: Api;
  readonly #hashes = new Map<string, string>();

  constructor(api: Api) {
    this.#api = api;
  }

  async create(prefix: string, count: number): Promise<void> {
    await inParallel(2, numbered(prefix, count), async (name) => this.write("POST", name));
  }

  async write(method: "POST" | "PUT", name: string): Promise<void> {
    const content = randomBytes(secretBytes).toString("base64");
    const path = method === "POST" ? `${core}/secrets` : `${core}/secrets/${name}`;
    for (let attempt = 1; ; attempt += 1) {
      const { status, text } = await this.#api.send(method, path, { metadata: { name }, data: { content } });
      // An attempt that timed out may have created it.
      if (status < 300 || (status === 409 && attempt > 1)) break;
      assert.ok(text.includes("timed out") && attempt < attemptsOfWrite, `${method} ${name}: ${text.slice(0, 500)}`);
      this.timeouts += 1;
    }
    this.#hashes.set(name, hash("sha256", content));
  }

  /** @returns their number. */
  async verify(): Promise<number> {
    const items = (await this.#api.pages(`${core}/secrets`, 25)).flatMap((page) => page.items);
    const found = items.map(({ metadata, data }) => [metadata.name, hash("sha256", data?.["content"] ?? "")] as const);
    assert.deepEqual(new Map(found), this.#hashes);
    return found.length;
  }
}

export async function largeSecrets(plane: ControlPlane, secrets: Secrets): Promise<string> {
  const watch = await plane.api.watch(`${core}/secrets`);
  await secrets.create("first", 2);
  // The store's event has both the new and the previous value.
  await secrets.write("PUT", "first-000");
  await plane.until("the watch has three events", () => watch.events.length >= 3);
  assert.deepEqual(watch.events.toSorted(), ["ADDED first-000", "ADDED first-001", "MODIFIED first-000"]);
  watch.close();
  return `${await secrets.verify()} were stored, replaced, watched and read back`;
}

/** Longer than the 15 s for which a controller's Lease is valid. */
const outageMs = 20_000;

export async function killedRegion(plane: ControlPlane, killLeader: NonNullable<Store["killLeader"]>): Promise<string> {
  const { api } = plane;
  const holders = async (): Promise<readonly string[]> => (await plane.leaders()).map(({ holder }) => holder);
  const cacheFills = async (): Promise<number> =>
    api.counter("apiserver_watch_cache_initializations_total", 'resource="configmaps"');
  const renewedAfter = async (time: number): Promise<void> =>
    plane.until("both leaders renew", async () => (await plane.leaders()).every(({ renewedAt }) => renewedAt > time));
  const before = { holders: await holders(), cacheFills: await cacheFills() };
  assert.ok(before.cacheFills > 0);
  const watch = await api.watch(`${core}/configmaps`);

  const { region, revive } = await killLeader();
  const killedAt = Date.now();
  await plane.until("a write succeeds", async () => {
    const { status } = await api.send("POST", `${core}/configmaps`, { metadata: { name: "during" } });
    // An earlier attempt may have failed after it took effect.
    return status === 201 || status === 409;
  });
  const seconds = (Date.now() - killedAt) / 1000;
  await scaleTo(plane, 4);
  await renewedAfter(killedAt + outageMs);
  await revive();
  await api.call("POST", `${core}/configmaps`, { metadata: { name: "after" } });
  await renewedAfter(Date.now());

  await plane.until("the watch has two events", () => watch.events.length >= 2);
  assert.deepEqual(watch.events, ["ADDED during", "ADDED after"]);
  watch.close();
  assert.deepEqual({ holders: await holders(), cacheFills: await cacheFills() }, before);
  return `${region} led and was killed for ${outageMs / 1000} s. The next write took ${seconds.toFixed(1)} s. Both controllers kept their Lease, and a watch went on`;
}

/** The default is five minutes. The API server compacts up to the revision that it saw one interval earlier. */
export const compactionFlags = { "etcd-compaction-interval": "20s" } as const;

/** @returns a check that the first page of this moment cannot be continued after a compaction. */
export async function beforeCompaction(plane: ControlPlane): Promise<() => Promise<string>> {
  const { api } = plane;
  const events = "/api/v1/namespaces/paged/events?limit=1";
  const { metadata } = await api.list(events);
  const nextPage = async (): Promise<number> =>
    (await api.send("GET", `${events}&continue=${metadata.continue}`)).status;
  assert.equal(await nextPage(), 200);
  return async () => {
    await plane.until("the old page is gone", async () => (await nextPage()) === 410);
    const old = await api.send(
      "GET",
      `${events}&watch=true&timeoutSeconds=60&resourceVersion=${metadata.resourceVersion}`,
    );
    assert.match(old.text, /"code":410/);
    assert.equal((await api.list(events)).items.length, 1);
    return `a page and a watch from revision ${metadata.resourceVersion} get 410, and a current list works`;
  };
}

export async function restart(plane: ControlPlane, store: Store, secrets: Secrets, megabytes: number): Promise<string> {
  await plane.kill(controllers);
  await secrets.create("bulk", megabytes);
  await plane.kill();
  await store.restart?.();
  const seconds = await plane.startApiServer(store.endpoints());
  const count = await secrets.verify();
  await plane.startControllers();
  await scaleTo(plane, 3);
  return `ready after ${seconds.toFixed(1)} s with ${count} Secrets of 1 MB, all intact (${secrets.timeouts} writes had timed out). New leaders scaled the Deployment`;
}
