/** `synod namespace delete` against real servers: the command, the files on disk, running clients, and backups. */
import { readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { Synod } from "../../../src/client/index.ts";
import { Pipeline } from "../../../src/client/pipeline.ts";
import { startCluster } from "../../../src/launcher/cluster.ts";
import { startSingle } from "../../../src/launcher/single.ts";
import { FaultyProxy } from "../../support/processes/faulty-proxy.ts";
import { eventually } from "../../support/processes/gateway.ts";
import { servedSynod } from "../../support/served.ts";
import { commandFixture } from "./fixture.ts";

const { directory, run, start, url, proxy } = commandFixture();
type Options = Parameters<typeof run>[1];

/** @returns the exit code, and all output. */
async function synod(args: string, options?: Options): Promise<string> {
  const { code, stdout, stderr } = await run(args.split(" "), options);
  return `${code} ${stdout}${stderr}`;
}

async function succeeds(args: string, options?: Options): Promise<string> {
  const result = await synod(args, options);
  expect(result).toMatch(/^0 /);
  return result.slice(2);
}

async function newServer(): Promise<{ readonly url: string }> {
  const server = await servedSynod();
  onTestFinished(server.stop);
  return { url: server.url };
}

async function untilListed(at: string, name: string): Promise<void> {
  await eventually(name, async () => (await (await fetch(`${at}/namespaces`)).text()).includes(`"${name}"`) || null);
}

async function fill(at: string, name: string, body = "v"): Promise<void> {
  for (const path of ["kv/k", "decisions/d"])
    expect((await fetch(`${at}/ns/${name}/${path}`, { method: "PUT", body })).ok).toBe(true);
  await untilListed(at, name);
}

async function readToEnd(stream: AsyncIterable<unknown>): Promise<readonly unknown[]> {
  const items: unknown[] = [];
  for await (const item of stream) items.push(item);
  return items;
}

it("deletes only the confirmed argument, and lists the API tokens that name it", async () => {
  for (const name of ["shop", "shop-2"]) await fill(url(), name);
  const secret = (await run(["token", "create", "own", "shop:keys:read"])).stdout.trim();
  await succeeds("token create all shop*:keys:read");
  const env = { SYNOD_NAMESPACE: "shop-2" };
  expect(await synod("namespace delete --yes", { env })).toMatch(/^2 .*argument is missing/);
  for (const input of ["", "y\n"])
    expect(await synod("namespace delete shop", { input })).toMatch(/^1 [^]*nothing was deleted/);
  expect(await synod("namespace delete shop --yes", { env: { SYNOD_TOKEN: secret } })).toMatch(/^2 [^]*root token/);
  expect(await synod("namespace delete shpo --yes")).toMatch(/^2 [^]*nothing was ever written/);
  await succeeds("kv get k --namespace shop");

  const text = await succeeds("namespace delete shop", { env, input: "shop\r\n" });
  expect(text).toContain(url());
  expect(text).toContain("revoke them: own\n");
  expect(await synod("kv get k --namespace shop")).toMatch(/^2 .*namespace-deleted/);
  expect((await succeeds("namespaces")).match(/^shop.*/gm)).toEqual(["shop-2"]);
  expect(await succeeds("regions set wnam,enam,weur", { env: { SYNOD_NAMESPACE: "shop" } })).toContain(
    "shop was deleted, so it is skipped",
  );
});

it("leaves no value on disk if the command is killed and repeated", async () => {
  const dataDir = join(directory, "killed");
  const server = await startSingle({ dataDir, port: 0 });
  onTestFinished(async () => server.stop());
  const isOnDisk = (text: string): boolean =>
    readdirSync(dataDir, { recursive: true, withFileTypes: true }).some(
      (file) => file.isFile() && readFileSync(join(file.parentPath, file.name)).includes(text),
    );
  await fill(server.url, "left", "value-of-the-former-tenant");
  await fill(server.url, "left-2", "value-of-its-neighbour");
  expect(isOnDisk("value-of-the-former-tenant")).toBe(true);
  const silent = await FaultyProxy.start(server.url);
  onTestFinished(() => silent.close());
  silent.isSilent = true;
  const { child, ended } = start(["namespace", "delete", "left", "--yes"], { url: silent.url });
  await eventually("the closing", async () => (await fetch(`${server.url}/ns/left/status`)).status === 410 || null);
  child.kill("SIGKILL");
  expect(await ended).toMatchObject({ code: null, stdout: "" });

  await succeeds("namespace delete left --yes", { url: server.url });
  expect(isOnDisk("value-of-the-former-tenant")).toBe(false);
  expect(await succeeds("kv get k --namespace left-2", { url: server.url })).toContain("value-of-its-neighbour");
});

it("begins only with all regions, and succeeds only when all have confirmed", async () => {
  const cluster = await startCluster();
  onTestFinished(cluster.stop);
  const at = { url: cluster.regions[0]?.url ?? "" };
  for (const name of ["begun", "whole"]) await fill(at.url, name);
  await succeeds("namespace delete begun --yes", at);
  await cluster.kill("weur");
  expect(await synod("namespace delete whole --yes", at)).toMatch(/^3 [^]*weur/);
  await succeeds("kv get k --namespace whole", at);
  expect(await synod("namespace delete begun --yes --wait 0.001", at)).toMatch(/^3 [^]*Run this command again/);
  const { printed, ended } = start(["namespace", "delete", "begun", "--yes", "--json"], at);
  await eventually("the wait", async () => printed.stderr.includes("waits for weur") || null);
  await cluster.restart("weur");
  expect(await ended).toMatchObject({ code: 0, stdout: '{"namespace":"begun","state":"deleted","tokens":[]}\n' });
});

it("skips a tombstone although the backups have no mark, and fails if it is named", async () => {
  const at = await newServer();
  await fill(at.url, "gone");
  await succeeds("backup early --namespace gone", at);
  await succeeds("backup early --namespace _system", at);
  await succeeds("namespace delete gone --yes", at);
  for (const args of ["restore early --all", "recover early --yes"])
    expect(await succeeds(args, at)).toContain("gone was deleted, so it is skipped");
  for (const args of ["restore early", "recover early --yes", "backup early", "regions set wnam,enam,weur"])
    expect(await synod(`${args} --namespace gone`, at)).toMatch(/^2 [^]*namespace-deleted/);
  // An older list does not remove the mark, and the mark is saved although no namespace is left.
  await succeeds("restore early --namespace _system --replace", at);
  expect(await succeeds("namespaces", at)).toBe("");
  expect(await succeeds("backup late --all", at)).toMatch(/^_system/);

  await succeeds("restore early --from gone --namespace copy", at);
  await untilListed(at.url, "copy");
  // Through this proxy, a listed name has tombstones, as after an interrupted deletion.
  const through = await FaultyProxy.start(at.url);
  onTestFinished(() => through.close());
  through.redirect = (path) => path.replace("/ns/copy/", "/ns/gone/");
  expect(await succeeds("backup late --all", { url: through.url })).toContain("copy was deleted, so it is skipped");
  const doctor = start(["doctor"], { url: through.url, env: { SYNOD_NAMESPACE: "copy" } });
  await eventually("the advice", async () => doctor.printed.stdout.includes("synod namespace delete copy") || null);
  doctor.child.kill("SIGKILL");
});

it("[Y20] a deleted namespace returns to a new deployment only if it is restored by name", async () => {
  const old = await newServer();
  for (const name of ["gone", "kept"]) await fill(old.url, name);
  await succeeds("backup b --all", old);
  await succeeds("namespace delete gone --yes", old);
  await succeeds("backup b --all", old);
  for (const recovery of ["recover b --yes", "restore b --all"]) {
    const fresh = await newServer();
    expect(await succeeds(recovery, fresh)).toContain("gone was deleted, so it is skipped");
    expect(await synod("recover b --yes --namespace gone", fresh)).toMatch(/^1 .*it was deleted/);
    expect(await succeeds("namespaces", fresh)).toBe("kept\n");
    expect((await fetch(`${fresh.url}/ns/gone/decisions/d`)).status).toBe(404);
    expect((await fetch(`${fresh.url}/ns/kept/decisions/d`)).status).toBe(200);
    await succeeds("restore b --namespace gone", fresh);
    await untilListed(fresh.url, "gone");
  }
});

it("[Y20] a client that uses a deleted name in a new deployment does not bring its data back", async () => {
  const [old, second, third] = [await newServer(), await newServer(), await newServer()];
  const statusAt = async (at: typeof old): Promise<number> => (await fetch(`${at.url}/ns/gone/decisions/d`)).status;
  await fill(old.url, "gone");
  await succeeds("backup reused --all", old);
  await succeeds("namespace delete gone --yes", old);
  await succeeds("backup reused --all", old);
  await succeeds("recover reused --yes", second);
  for (const method of ["PUT", "DELETE"]) await fetch(`${second.url}/ns/gone/kv/stray`, { method });
  await untilListed(second.url, "gone");

  await succeeds("backup reused --all", second);
  const backups = join(directory, "reused/gone");
  rmSync(join(backups, readdirSync(backups).toSorted().at(-1) ?? "", "manifest.json"));
  expect(await succeeds("restore reused --all --no-tokens", third)).toContain("gone was deleted, so it is skipped");

  await succeeds("backup reused --all", second);
  for (const at of [second, third]) {
    expect(await succeeds("recover reused --yes", at)).not.toContain("skipped");
    expect(await statusAt(at)).toBe(404);
  }
});

it("keeps the old keys of a move whose destination was deleted", async () => {
  await fill(url(), "from");
  await succeeds("move k --namespace from --to into");
  await succeeds("namespace delete into --yes");
  expect(await synod("move k --namespace from --delete")).toMatch(/^1 .*destination into was deleted/);
  await succeeds("move k --namespace from --cancel");
  await succeeds("kv get k --namespace from");
});

it("stops the clients of the namespace", async () => {
  const namespace = "busy";
  const client = new Synod(url(), { namespace });
  const connected = new Pipeline({ url: url(), namespace });
  const later = new Pipeline({ url: url(), namespace });
  onTestFinished(() => {
    for (const one of [client, connected, later]) one.close();
  });
  await connected.put("k", "v");
  const through = await proxy();
  const agent = start(["check", "--node", "one", "--namespace", namespace], { url: through.url });
  await eventually("the agent", async () => through.to("since=")[0] ?? null);
  const lock = await client.lock("l", { ttl: 600 });
  const registering = new Synod(through.url, { namespace });
  onTestFinished(() => registering.close());
  const states: string[] = [];
  const instance = { instance: "a", address: "127.0.0.1", port: 1, ttl: 12 };
  const registration = await registering.register("web", { ...instance, onState: (state) => states.push(state) });
  const waiting = Promise.allSettled([
    readToEnd(client.watch({ prefix: "" })),
    readToEnd(client.service("web").changes()),
    client.lock("l", { wait: 600 }),
    client.work("mail", { onError: () => undefined }, () => undefined).finished,
  ]);
  const { signal } = lock;

  await succeeds(`namespace delete ${namespace} --yes`);
  const deleted = { code: "namespace-deleted" };
  for (const result of await waiting) expect(result).toMatchObject({ reason: deleted });
  await expect(lock.put("k", "v")).rejects.toMatchObject(deleted);
  expect(signal.reason).toMatchObject({ code: "lock-lost", cause: deleted });
  expect((await agent.ended).stderr).toContain("was deleted");
  await eventually("the end of the registration", async () => states[0] ?? null);
  // An ended registration has nothing to release.
  await registration.release();
  expect(through.requests.filter(({ method }) => method === "DELETE")).toEqual([]);
  for (const pipeline of [connected, later]) await expect(pipeline.get("k")).rejects.toMatchObject(deleted);
});
