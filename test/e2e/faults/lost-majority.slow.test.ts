/**
 * Runs the manual's procedure for a lost majority on a cluster of real processes, most of which lose their storage.
 * The large drill: `SYNOD_DRILL_REGIONS=5 SYNOD_DRILL_MB=100 vitest run --project processes lost-majority -t manual`.
 */
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { linkCommand } from "../../support/shared-builds.ts";
import type { Line } from "../../../src/backup/lines.ts";
import { Synod } from "../../../src/client/index.ts";
import type { BackupPageJson } from "../../../src/client/json-types.ts";
import { startCluster } from "../../../src/launcher/cluster.ts";
import { servedSynod } from "../../support/served.ts";
import { ask, eventually, statusOf, urlOf } from "../../support/processes/gateway.ts";
import { commandsOf } from "../support/manual-page.ts";
import { sessionsOf, typeSession } from "../support/manual-session.ts";
import { tapOption } from "../../support/runtime-warnings/collector.ts";

const { SYNOD_DRILL_REGIONS = "3", SYNOD_DRILL_MB = "0.2" } = process.env;
const valueBytes = 50_000;
const largeKeys = Math.ceil((Number(SYNOD_DRILL_MB) * 1e6) / valueBytes);
/** It does not compress. */
const largeValue = (at: number): Buffer =>
  createHash("shake256", { outputLength: valueBytes }).update(`${at}`).digest();

const directory = mkdtempSync(join(tmpdir(), "synod-lost-"));
const command = join(directory, "synod.mjs");
beforeAll(async () => linkCommand(command));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

async function run(url: string, line: string, input = ""): Promise<{ code: number | null; text: string }> {
  const env = { ...process.env, SYNOD_URL: url, SYNOD_TOKEN: "", SYNOD_NAMESPACE: "", NODE_OPTIONS: tapOption };
  return new Promise((resolve) => {
    const child = execFile(
      process.execPath,
      [command, ...line.split(" ").slice(1)],
      { cwd: directory, env },
      (_, out, errors) => resolve({ code: child.exitCode, text: out + errors }),
    );
    child.stdin?.end(input);
  });
}

function clientOf(url: string, namespace = "default"): Synod {
  const synod = new Synod(url, { namespace, timeout: 60 });
  onTestFinished(() => synod.close());
  return synod;
}

async function post(address: string, body: object): Promise<Readonly<Record<string, unknown>>> {
  const init = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(body) };
  return (await ask(address, init)).json() as Promise<Readonly<Record<string, unknown>>>;
}

const textAt = async (address: string, init?: RequestInit): Promise<string> => (await ask(address, init)).text();

/** Waits until all namespaces are listed, and all their replicas have all writes. */
async function settled(url: string, namespaces: readonly string[]): Promise<void> {
  await eventually("the list", async () => {
    const list = await textAt(`${url}/namespaces`);
    return namespaces.every((name) => list.includes(`"${name}"`)) || null;
  });
  for (const namespace of [...namespaces, "_system"]) {
    await eventually(`the replicas of ${namespace}`, async () => {
      const { replicas } = await statusOf(`${url}/ns/${namespace}`);
      return new Set(replicas.map(({ applied }) => applied)).size === 1 || null;
    });
  }
}

/** Waits until the acceptor of a region has voted for a decision. The decision's response waits only for a majority. */
async function voted(namespaceUrl: string, region: string, id: string): Promise<void> {
  await eventually(`the vote of ${region} for ${id}`, async () => {
    for (let query: string | null = `replica=${region}&votes=true`; query !== null;) {
      const { lines, cursor } = (await (await ask(`${namespaceUrl}/backup?${query}`)).json()) as BackupPageJson;
      if ((lines as readonly Line[]).some((line) => line.type === "decision" && line.id === id)) return true;
      query = cursor === null ? null : new URLSearchParams({ cursor }).toString();
    }
    return null;
  });
}

it(
  "[Y1, Y13] the manual's command recovers each namespace and the API tokens from the newest source",
  async () => {
    const regions = ["wnam", "enam", "weur", "eeur", "apac"].slice(0, Number(SYNOD_DRILL_REGIONS));
    const [lost, survivors] = [regions.slice(0, (regions.length + 1) / 2), regions.slice((regions.length + 1) / 2)];
    const cluster = await startCluster({ links: false, regions });
    onTestFinished(cluster.stop);
    const [url, first] = [urlOf(cluster, survivors[0] ?? ""), urlOf(cluster, "wnam")];
    const [synod, behind] = [clientOf(first), clientOf(first, "behind")];
    const secretOf = async (name: string): Promise<unknown> =>
      (await post(`${url}/tokens`, { name, rules: [{ ns: "default", on: "keys", may: ["read"] }] }))["secret"];
    for (let at = 0; at < largeKeys; at += 1) await synod.put(`large/${at}`, largeValue(at));
    await behind.put("size", "small");
    const revoked = await secretOf("revoked");
    await settled(url, ["behind", "default"]);
    expect(await run(url, "synod backup backups --all")).toMatchObject({ code: 0 });

    // Only the survivors have these.
    await synod.put("colour", "blue");
    await synod.decide("winner", "ada");
    await clientOf(first, "late").put("k", "v");
    await ask(`${url}/tokens/revoked`, { method: "DELETE" });
    const created = await secretOf("created");
    const { token } = await post(`${url}/locks/deploy`, { ttl: 600 });
    await settled(url, ["behind", "default", "late"]);
    for (const region of survivors) await voted(url, region, "winner");
    // Only a backup has these, and nothing has the last write.
    for (const region of survivors) await cluster.kill(region);
    await behind.put("size", "large");
    await behind.decide("owner", "bob");
    expect(await run(first, "synod backup backups --namespace behind --no-tokens")).toMatchObject({ code: 0 });
    await behind.put("size", "lost");
    for (const region of lost) await cluster.kill(region);
    for (const region of lost) await cluster.wipe(region);
    for (const region of survivors) await cluster.restart(region);

    const [refused, replaced, doctor] = await Promise.all([
      textAt(`${url}/kv/colour`, { method: "PUT", body: "red" }),
      run(url, "synod regions replace wnam --namespace default"),
      run(url, "synod doctor --timeout 10"),
    ]);
    expect(refused).toContain("synod doctor");
    for (const text of [replaced.text, doctor.text, (await statusOf(url)).warnings.join()])
      expect(text).toContain("synod recover");
    expect(replaced.text).not.toContain("again");

    const procedure = commandsOf("docs/operating/backup.md").find(([first]) => first?.includes("recover")) ?? [];
    expect(procedure[0]).toMatch(/^synod recover/);
    const declined = await run(url, procedure[0] ?? "", "n\n");
    expect(declined.code).toBe(1);
    expect(declined.text).toMatch(/behind: .*\n {2}source: the backup .*\n {2}may be lost: writes after revision 3,/);
    expect(declined.text).toContain("not recovered: _system, behind, default, late");
    expect((await statusOf(url)).set?.epoch).toBe(0);
    for (const line of procedure) {
      const startedAt = performance.now();
      const { code, text } = await run(url, line, "y\n");
      if ("SYNOD_DRILL_MB" in process.env)
        console.log(`${line}: ${Math.round(performance.now() - startedAt)} ms\n${text}`);
      expect(code, text).toBe(0);
      expect(text).toMatch(/may be lost[^]*restored into[^]*Every namespace that was found is working/);
    }
    expect((await run(url, "synod status")).text).toContain('"warnings":[]');

    for (const { url: gateway } of cluster.regions) {
      const read = async (secret: unknown) =>
        (await ask(`${gateway}/kv/colour`, { headers: { authorization: `Bearer ${String(secret)}` } })).status;
      expect([await read(revoked), await read(created)]).toEqual([401, 200]);
      const paths = ["/kv/colour", "/ns/behind/kv/size", "/ns/late/kv/k"];
      expect(await Promise.all(paths.map(async (path) => textAt(gateway + path)))).toEqual(["blue", "large", "v"]);
    }
    for (let at = 0; at < largeKeys; at += 1)
      expect(largeValue(at).equals((await synod.get(`large/${at}`))?.bytes ?? new Uint8Array())).toBe(true);
    expect(await textAt(`${url}/namespaces`)).toMatch(/behind.*default.*late/);
    const other = { method: "PUT", body: "eve" };
    expect(await textAt(`${url}/decisions/winner`, other)).toContain('"ada"');
    expect(await textAt(`${url}/ns/behind/decisions/owner`, other)).toContain('"bob"');
    expect((await post(`${url}/locks/deploy`, { ttl: 600 }))["token"]).toBeGreaterThan(Number(token) + 1e9);
    expect(await run(url, "synod recover backups")).toMatchObject({
      code: 0,
      text: expect.stringContaining("4 namespaces needed no") as unknown,
    });
    // The new acceptors are a whole set.
    for (const region of survivors) await cluster.kill(region);
    await synod.put("colour", "green");
  },
  300_000 + largeKeys * 1_000,
);

it("the drill on one machine prints what its page shows", async () => {
  const cluster = await startCluster({ controlPort: 0 });
  onTestFinished(cluster.stop);
  const shell = { command, directory, url: urlOf(cluster, "wnam"), controlUrl: cluster.controlUrl };
  const outputs = await typeSession(shell, sessionsOf("examples/recovery-drill.md", "cluster").flat());
  expect(outputs.join("")).toContain("restored into default");
}, 240_000);

it("[Y13] regions that are gone for good: the survivor is saved, and a new deployment gets its data", async () => {
  const [cluster, fresh] = await Promise.all([startCluster({ links: false }), servedSynod()]);
  onTestFinished(cluster.stop);
  onTestFinished(fresh.stop);
  const url = urlOf(cluster, "weur");
  await clientOf(url, "shop").put("colour", "blue");
  await clientOf(url, "shop").decide("winner", "ada");
  const { secret } = await post(`${url}/tokens`, { name: "t", rules: [{ ns: "shop", on: "keys", may: ["read"] }] });
  await settled(url, ["shop"]);
  await voted(`${url}/ns/shop`, "weur", "winner");
  for (const region of ["wnam", "enam"]) await cluster.kill(region);

  const saved = await run(url, "synod recover gone --yes");
  expect(saved.code).toBe(1);
  expect(saved.text).toMatch(/gone for good, create a new deployment[^]*not recovered: _system, shop\n/);
  const { code, text } = await run(fresh.url, "synod recover gone --yes");
  expect(code, text).toBe(0);
  const headers = { authorization: `Bearer ${String(secret)}` };
  expect(await textAt(`${fresh.url}/ns/shop/kv/colour`, { headers })).toBe("blue");
  expect(await textAt(`${fresh.url}/ns/shop/decisions/winner`, { method: "PUT", body: "eve" })).toContain('"ada"');
}, 240_000);
