/** Deletes namespaces in real processes, kills those midway, and searches the database files afterwards. */
import { once } from "node:events";
import { copyFileSync, existsSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { startCluster, type Cluster } from "../../../src/launcher/cluster.ts";
import { NodeSql } from "../../support/node-sql.ts";
import { ask, eventually, put, urlOf } from "../../support/processes/gateway.ts";
import { replaceAcceptors } from "../../support/processes/regions.ts";

const root = resolve(import.meta.dirname, "../../..");
const directory = mkdtempSync(join(tmpdir(), "synod-deletion-"));
const checkedPaths = new Set<string | undefined>();
const checked = createServer((request, response) => {
  checkedPaths.add(request.url);
  response.end();
});

beforeAll(async () => {
  await once(checked.listen(0, "127.0.0.1"), "listening");
});
afterAll(() => {
  checked.close();
  rmSync(directory, { recursive: true, force: true });
});

const markerOf = (name: string): string => `${name}.secret.value`;

async function mustSend(method: string, url: string, body: string | object): Promise<void> {
  const init =
    typeof body === "string"
      ? { body }
      : { body: JSON.stringify(body), headers: { "content-type": "application/json" } };
  await eventually(url, async () => {
    const response = await ask(url, { method, ...init });
    expect(response.ok, await response.text()).toBe(true);
  });
}

/** Gives the namespace data in each kind of object, and work that needs alarms. */
async function fill(gateway: string, name: string): Promise<void> {
  const base = `${gateway}/ns/${name}`;
  const marker = markerOf(name);
  const { port } = checked.address() as AddressInfo;
  const checks = [{ kind: "http", url: `http://127.0.0.1:${port}/${marker}`, interval: 5 }];
  await mustSend("PUT", `${base}/kv/a?ttl=3600`, marker);
  await mustSend("PUT", `${base}/decisions/d`, marker);
  await mustSend("PUT", `${base}/schedules/nightly`, {
    cron: "0 3 * * *",
    zone: "UTC",
    job: { queue: "mail", data: marker },
  });
  await mustSend("PUT", `${base}/services/web/one`, { address: "127.0.0.1", port, checks });
  await eventually("a check", async () => (checkedPaths.has(`/${marker}`) ? true : null));
}

const requestDeletion = async (gateway: string, name: string): Promise<Response> =>
  fetch(`${gateway}/namespaces/${name}?confirm=${name}`, { method: "DELETE" });

const finishDeletion = async (gateway: string, name: string): Promise<void> =>
  eventually("the deletion", async () => {
    const response = await requestDeletion(gateway, name);
    expect(response.status, await response.text()).toBe(200);
  });

/** A sleeping object may remove its write-ahead log at any time. */
function bytesOf(file: string): Buffer {
  try {
    return readFileSync(file);
  } catch (error) {
    if (existsSync(file)) throw error;
    return Buffer.alloc(0);
  }
}

const databasesIn = (dataDir: string): readonly string[] => globSync(join(dataDir, "**/*.sqlite"));

/** The databases whose bytes contain a value of the namespace, also in base64 at any offset. */
function holdersOf(dataDir: string, name: string): readonly string[] {
  const marker = markerOf(name);
  const forms = [marker, ...[0, 1, 2].map((offset) => btoa(marker.slice(offset)).slice(0, -4))];
  return databasesIn(dataDir).filter((file) =>
    [`${file}-wal`, file].map(bytesOf).some((bytes) => forms.some((form) => bytes.includes(form))),
  );
}

/** Opens a copy, because workerd locks its files. */
function inspect(file: string): { readonly tables: readonly string[]; readonly hasAlarm: boolean } {
  const copy = join(mkdtempSync(join(directory, "copy-")), "database");
  writeFileSync(`${copy}-wal`, bytesOf(`${file}-wal`));
  copyFileSync(file, copy);
  const sql = new NodeSql(copy);
  const { tables } = sql;
  const alarms = tables.includes("_cf_METADATA")
    ? sql.all("SELECT 1 FROM _cf_METADATA WHERE key = 1 AND value IS NOT NULL")
    : [];
  sql.close();
  return { tables: tables.filter((table) => !table.startsWith("_")), hasAlarm: alarms.length > 0 };
}

/** The databases with the namespace's values, and those of its Checkers, which store only its name. */
function objectsOf(dataDir: string, name: string): readonly string[] {
  const checkers = databasesIn(dataDir).filter(
    (file) =>
      /checker.[0-9a-f]+\.sqlite$/.test(file) && [`${file}-wal`, file].some((part) => bytesOf(part).includes(name)),
  );
  expect(checkers).not.toEqual([]);
  return [...holdersOf(dataDir, name), ...checkers];
}

function expectErased(dataDir: string, name: string, objects: readonly string[]): void {
  expect(holdersOf(dataDir, name)).toEqual([]);
  for (const file of objects) expect(inspect(file), file).toEqual({ tables: [expect.any(String)], hasAlarm: false });
}

/** After `GET /hold?STEP`, the process never answers that step for its replicas. The response says if a call waits. */
const holdingEntry = `import gateway, * as worker from ${JSON.stringify(join(root, "workers/gateway.ts"))};
export const { Acceptor, Checker, Clock, Replica } = worker;
let heldStep = "";
let isHolding = false;
export class Door extends worker.Door {
  async call(secret, port, address, message, onAlive) {
    if (port !== "replica-deletion" || message !== heldStep) return super.call(secret, port, address, message, onAlive);
    isHolding = true;
    await scheduler.wait(600000);
  }
}
export default {
  fetch(request, env, ctx) {
    const [, step] = request.url.split("/hold?");
    if (step === undefined) return gateway.fetch(request, env, ctx);
    isHolding &&= step === heldStep;
    heldStep = step;
    return Response.json(isHolding || null);
  },
};`;

describe("[F12] a cluster", () => {
  const dataDir = join(directory, "cluster");
  let cluster: Cluster;
  const hold = async (step: string): Promise<unknown> => (await ask(`${urlOf(cluster, "weur")}/hold?${step}`)).json();

  beforeAll(async () => {
    const entry = join(directory, "holding.ts");
    writeFileSync(entry, holdingEntry);
    cluster = await startCluster({ dataDir, entry, spare: ["eeur"], checkPrivate: true });
  });
  afterAll(async () => cluster.stop());

  it("erases a namespace that has moved, ends its waits, and keeps one with a similar name", async () => {
    const gateway = urlOf(cluster, "wnam");
    const other = urlOf(cluster, "enam");
    await fill(gateway, "shop");
    await replaceAcceptors(`${gateway}/ns/shop`, ["wnam", "enam", "eeur"]);
    const objects = objectsOf(dataDir, "shop");
    expect(objects.some((file) => inspect(file).hasAlarm)).toBe(true);
    const waiting = fetch(`${other}/ns/shop/decisions/open?wait=60`);
    const socket = new WebSocket(`${other.replace("http", "ws")}/ns/shop/watch?prefix=a`);
    await once(socket, "open");
    const closed = new Promise((ended) => socket.addEventListener("close", ended));
    await fill(gateway, "shop-2");

    await finishDeletion(gateway, "shop");
    expectErased(dataDir, "shop", objects);
    await closed;
    expect((await waiting).status).toBe(410);
    for (const { url } of cluster.regions) expect((await put(`${url}/ns/shop/decisions/new`, "x")).status).toBe(410);
    for (const path of ["kv/a", "decisions/d", "schedules/nightly"])
      expect(await (await ask(`${other}/ns/shop-2/${path}`)).text()).toContain(markerOf("shop-2"));
  });

  it("ends a delivery that hangs", async () => {
    const gateway = urlOf(cluster, "wnam");
    const target = createServer();
    onTestFinished(() => void target.close());
    await once(target.listen(0, "127.0.0.1"), "listening");
    const url = `http://127.0.0.1:${(target.address() as AddressInfo).port}`;
    target.on("request", (_, response) => response.end());
    await mustSend("PUT", `${gateway}/ns/pushing/queues/q`, { lease: 600, push: { url } });
    target.removeAllListeners("request");
    const delivery = new Promise<ServerResponse>((arrived) => target.on("request", (_, response) => arrived(response)));
    await mustSend("POST", `${gateway}/ns/pushing/queues/q/jobs`, { data: markerOf("pushing") });
    const ended = once(await delivery, "close");
    const objects = holdersOf(dataDir, "pushing");
    await finishDeletion(gateway, "pushing");
    await ended;
    expectErased(dataDir, "pushing", objects);
  });

  it.each([
    ["a region", "probe", "weur", 503],
    ["a region", "close", "weur", 202],
    ["a region", "erase", "weur", 202],
    ["the gateway", "erase", "wnam", null],
  ])("finishes a deletion after %s was killed in the step %s", async (_, step, victim, status) => {
    const name = `${step}-${victim}`;
    await fill(urlOf(cluster, "wnam"), name);
    const objects = objectsOf(dataDir, name);
    await hold(step);
    const interrupted = requestDeletion(urlOf(cluster, "wnam"), name).catch(() => ({ status: null }));
    await eventually("the held step", async () => hold(step));
    await cluster.kill(victim);
    expect((await interrupted).status).toBe(status);
    expect(holdersOf(dataDir, name)).not.toEqual([]);
    await cluster.restart(victim);
    await hold("");
    await finishDeletion(urlOf(cluster, "enam"), name);
    expectErased(dataDir, name, objects);
  });
});
