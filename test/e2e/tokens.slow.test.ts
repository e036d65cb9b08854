/** A local server that asks for a token: the guide's commands, addresses, the exchange of JWTs, and an outage. */
import { on, once } from "node:events";
import { appendFileSync, existsSync, readdirSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { startCluster } from "../../src/launcher/cluster.ts";
import { startSingle, type Single } from "../../src/launcher/single.ts";
import { limits } from "../../src/support/limits.ts";
import { Issuer } from "../support/issuer.ts";
import { commandFixture } from "./command/fixture.ts";
import { processesNaming } from "../support/processes/launched.ts";
import { lossyProxy } from "./support/lossy-proxy.ts";
import { expectSessions, saveProgram } from "./support/guide-sessions.ts";

const root = "the-root-token-of-this-test";
const { directory, run, startProgram } = commandFixture();
const dataDir = join(directory, "closed");
let server: Single;

beforeAll(async () => {
  const log = (line: string): void => appendFileSync(join(directory, "synod.log"), `${line}\n`);
  server = await startSingle({ dataDir, port: 0, checkPrivate: true, environment: { SYNOD_TOKEN: root }, log });
});
afterAll(async () => server.stop());

const synod = async (line: string, env: NodeJS.ProcessEnv = {}, url = server.url) =>
  run(line.split(" "), { url, env: { SYNOD_TOKEN: root, ...env } });

const ask = async (url: string, secret: string, { headers, ...init }: RequestInit = {}): Promise<Response> =>
  fetch(url, {
    ...init,
    headers: { authorization: `Bearer ${secret}`, "content-type": "application/json", ...(headers as object) },
  });

async function createToken(url: string, name: string, settings: object = {}): Promise<string> {
  const body = JSON.stringify({ name, rules: [{ ns: "default", on: "keys", may: ["read", "write"] }], ...settings });
  return ((await (await ask(`${url}/tokens`, root, { method: "POST", body })).json()) as { secret: string }).secret;
}

describe.concurrent("a server with SYNOD_TOKEN", () => {
  it("prints what the guide shows", async ({ expect }) => {
    const page = "docs/guides/tokens.md";
    const library = JSON.stringify(resolve(import.meta.dirname, "../../src/client/index.ts"));
    saveProgram(page, "orders.ts", directory, { '"synod"': library });
    const options = { url: server.url, env: { SYNOD_TOKEN: root, NO_PROXY: "*" } };
    const bash = async (script: string): Promise<string> =>
      (await startProgram(["bash", "-c", script], options).ended).stdout;
    await expectSessions(expect, page, "console token", bash);
    expect(readFileSync(join(directory, "synod.log"), "utf8")).not.toMatch(/synod_|one teapot|the-root-token/);
  });

  it("asks for it, and keeps it out of arguments and of the data directory", async ({ expect }) => {
    expect((await fetch(`${server.url}/kv/a`)).status).toBe(401);
    expect(readFileSync(join(directory, "synod.log"), { encoding: "utf8", flag: "a+" })).not.toContain('"path":"/",');
    expect(processesNaming(root)).toEqual([]);
    const files = readdirSync(join(dataDir, "runtime")).map((name) => join(dataDir, "runtime", name));
    expect(files.filter((file) => readFileSync(file).includes(root))).toEqual([]);
  });

  it("keeps the settings that synod token change does not name", async ({ expect }) => {
    const limits = { addresses: ["127.0.0.0/8"], rate: 5, maxBytes: 6, expires: Date.UTC(2999, 0) };
    await createToken(server.url, "narrow", limits);
    const { stdout } = await synod("token change narrow default:locks:read");
    expect(JSON.parse(stdout)).toMatchObject({ ...limits, rules: [{ on: "locks" }] });
  });

  it("gives a new token the limits of its creator, unless the request sets them", async ({ expect }) => {
    const limits = { addresses: ["127.0.0.0/8"], rate: 500, maxBytes: 6000, expires: Date.UTC(2999, 0) };
    const rules = [{ ns: "team", on: "tokens", may: ["read", "write"] }];
    const team = { SYNOD_TOKEN: await createToken(server.url, "team", { ...limits, rules }) };
    const { stdout } = await synod("token create heir team:tokens:read --rate 7 --json", team);
    expect(JSON.parse(stdout)).toMatchObject({ ...limits, rate: 7 });
    const { stderr } = await synod("token create immortal team:tokens:read --expires never", team);
    expect(stderr).toContain("expires must not be after");
  });

  it("finds and revokes what a leaked token has created or rotated", async ({ expect }) => {
    const rules = [{ ns: "leak", on: "tokens", may: ["read", "write"] }];
    const post = async (path: string, by: string, body: object): Promise<string> => {
      const response = await ask(`${server.url}${path}`, by, { method: "POST", body: JSON.stringify(body) });
      return ((await response.json()) as { secret: string }).secret;
    };
    const create = async (name: string, by = root): Promise<string> => post("/tokens", by, { name, rules });
    const [leaked, bystander] = [await create("leaked"), await create("bystander"), await create("peer")];
    const between = await create("between", leaked);
    await create("hidden", between);
    await post("/tokens/peer/rotate", between, { overlap: 600 });
    await ask(`${server.url}/tokens/self`, between, { method: "DELETE" });
    const { code, stderr } = await synod("token revoke leaked");
    expect([code, (await ask(`${server.url}/tokens/leaked`, root)).status]).toEqual([1, 404]);
    expect(stderr).toMatch(/go on working: (hidden, peer|peer, hidden)\n/);
    const advice = /run: synod (.*)/.exec(stderr)?.[1] ?? "";
    const names = ({ stdout }: { stdout: string }) => stdout.match(/(?<="name":")\w+/g)?.toSorted();
    expect(names(await synod(advice))).toEqual(["hidden", "peer"]);
    expect((await synod(advice)).stderr).toContain("token-not-found");
    await create("last", bystander);
    const own = await synod("token revoke self --issued", { SYNOD_TOKEN: bystander });
    expect([own.code, names(own), (await ask(`${server.url}/tokens/bystander`, root)).status]).toEqual([
      0,
      ["last"],
      404,
    ]);
  });

  it("revoke exits with 0 if no secret from the token works, and with 1 if the caller cannot see that", async ({
    expect,
  }) => {
    const rules = [{ ns: "quiet", on: "tokens", may: ["write"] }];
    const [, blind] = [
      await createToken(server.url, "issuer", { rules }),
      await createToken(server.url, "blind", { rules }),
    ];
    expect(await synod("token revoke issuer", { SYNOD_TOKEN: blind })).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/is revoked, but[^]*tokens:read/) as unknown,
    });
    await ask(`${server.url}/tokens`, blind, { method: "POST", body: JSON.stringify({ name: "spared", rules }) });
    await ask(`${server.url}/tokens/spared/rotate`, root, { method: "POST", body: '{"overlap":0}' });
    expect(await synod("token revoke blind")).toMatchObject({ code: 0, stderr: "" });
  });

  it("[Z11] rotate --overlap 0 ends when the old secret is refused", async ({ expect }) => {
    const old = await createToken(server.url, "exposed", { rules: [{ ns: "exposed", on: "keys", may: ["read"] }] });
    const status = async (): Promise<number> => (await ask(`${server.url}/ns/exposed/kv`, old)).status;
    expect(await status()).toBe(200);
    const began = performance.now();
    expect(await synod("token rotate exposed --overlap 0")).toMatchObject({ code: 0 });
    // This gateway has made the change. The others may keep the old record for this long.
    expect(performance.now() - began).toBeGreaterThan(10_000);
    expect(await status()).toBe(401);
  });

  it("[Z19] ends a pipeline before its audit lines exceed what Cloudflare keeps", async ({ expect }) => {
    const socket = new WebSocket(`${server.url.replace("http", "ws")}/pipeline`, ["synod", `bearer.${root}`]);
    const messages = on(socket, "message");
    await once(socket, "open");
    let sent = 0;
    for (let isLast = false; !isLast && sent < 2000; sent += 100) {
      const requests = Array.from({ length: 100 }, (_, n) => ({
        id: sent + n,
        put: { key: "k".repeat(200), value: "" },
      }));
      socket.send(JSON.stringify({ requests }));
      for (let answered = 0; answered < 100;) {
        const [{ data }] = (await messages.next()).value as [{ data: string }];
        const { results = [], last = false } = JSON.parse(data) as { results?: unknown[]; last?: boolean };
        answered += results.length;
        isLast ||= last;
      }
    }
    socket.close();
    expect(sent * 200).toBeLessThan(220_000);
  });

  it("[Z14] takes the address from the connection, not from a header", async ({ expect }) => {
    const headers = { "cf-connecting-ip": "203.0.113.7" };
    const statusFor = async (name: string, range: string): Promise<number> =>
      (await ask(`${server.url}/tokens/self`, await createToken(server.url, name, { addresses: [range] }), { headers }))
        .status;
    expect([await statusFor("near", "127.0.0.0/8"), await statusFor("far", "203.0.113.0/24")]).toEqual([200, 403]);
  });

  it("[Z15] limits the size of a body in chunks", async ({ expect }) => {
    const secret = await createToken(server.url, "small", { maxBytes: 100_000 });
    const put = async (bytes: number): Promise<number> => {
      const body = new Blob([new Uint8Array(bytes)]).stream();
      return (await ask(`${server.url}/kv/chunks`, secret, { method: "PUT", body, duplex: "half" })).status;
    };
    expect([await put(400_000), await put(100_001), await put(100_000)]).toEqual([413, 413, 201]);
  });

  it("does not repeat a creation whose response is lost, and tells how to get a secret", async ({ expect }) => {
    const proxy = await lossyProxy(server.url, () => true);
    const lost = await synod("token create lost --ns default --keys a --may read", {}, proxy.url).finally(() =>
      proxy.close(),
    );
    expect(lost).toMatchObject({ code: 3, stdout: "" });
    expect(lost.stderr).toContain("For one folder, write a/");
    const advice = /synod (token rotate .*)/.exec(lost.stderr)?.[1] ?? "";
    const self = await ask(`${server.url}/tokens/self`, (await synod(advice)).stdout.trim());
    expect(await self.json()).toMatchObject({ name: "lost", rules: [{ prefix: "a" }] });
  });

  it("[Z17] exchanges the JWT of GitHub Actions and that of Cloudflare Access", async ({ expect, onTestFinished }) => {
    const issuer = await Issuer.start();
    onTestFinished(issuer.stop);
    const trust = `--issuer ${issuer.url} --audience ${server.url} --claims repository_id=41,repository_id=42`;
    const id = (await synod(`token create runner default:keys:write:ci/* ${trust}`)).stdout.trim();
    const runner = {
      GITHUB_ACTIONS: "true",
      ACTIONS_ID_TOKEN_REQUEST_URL: `${issuer.url}/actions?v=2`,
      ACTIONS_ID_TOKEN_REQUEST_TOKEN: "of-the-runner",
    };
    const { stdout, stderr } = await synod("token exchange --ttl 10m", { ...runner, SYNOD_TOKEN: "" });
    expect(stderr).toBe(`::add-mask::${stdout}`);
    expect((await ask(`${server.url}/kv/ci/a`, stdout.trim(), { method: "PUT" })).status).toBe(201);
    const viaAccess = async (claims: object): Promise<unknown> => {
      const headers = {
        "cf-access-jwt-assertion": await issuer.sign({ aud: [server.url], email: "a@example.com", ...claims }),
      };
      return (await fetch(`${server.url}/tokens/exchange`, { method: "POST", headers })).json();
    };
    expect(await viaAccess({ repository_id: "41" })).toMatchObject({ id, subject: "a@example.com" });
    expect(await viaAccess({ repository_id: "43" })).toMatchObject({ code: "unauthorized" });
  });
});

it("[Z12] a region without a majority serves local reads to a token that it has never seen, and no writes", async () => {
  const regionsDir = join(directory, "regions");
  const cluster = await startCluster({ dataDir: regionsDir, environment: { SYNOD_TOKEN: root } });
  onTestFinished(cluster.stop);
  const [first = "", , last = ""] = cluster.regions.map(({ url }) => url);
  const secret = await createToken(first, "app");
  expect(cluster.regions.filter(({ region }) => existsSync(join(regionsDir, region, "synod.capnp")))).toEqual([]);
  await ask(`${first}/kv/a`, root, { method: "PUT", body: "1" });
  await expect.poll(async () => (await ask(`${last}/kv/a`, root)).status).toBe(200);
  // A linearizable read brings the last region's replica of the system namespace up to date.
  await expect.poll(async () => (await ask(`${last}/tokens/app`, root)).status).toBe(200);
  for (const { region } of cluster.regions.slice(0, 2)) await cluster.kill(region);
  await expect.poll(async () => (await ask(`${last}/kv/a?consistency=local`, secret)).text()).toBe("1");
  expect(await (await ask(`${last}/kv/a`, secret, { method: "PUT" })).json()).toMatchObject({
    status: 503,
    outcome: "not-applied",
  });
  expect((await ask(`${last}/kv/a?consistency=local`, root)).status).toBe(200);
});

it("[Z12] after goneBy a revoked token only reads, and only in a region that is cut off, until that is back", async () => {
  const cluster = await startCluster({
    dataDir: join(directory, "cut"),
    environment: { SYNOD_TOKEN: root },
  });
  onTestFinished(cluster.stop);
  const [first = "", , last = ""] = cluster.regions.map(({ url }) => url);
  const secret = await createToken(first, "app");
  await ask(`${first}/kv/a`, root, { method: "PUT", body: "1" });
  for (const url of [first, last]) await expect.poll(async () => (await ask(`${url}/kv/a`, secret)).status).toBe(200);
  const cutOff = cluster.regions[2]?.region ?? "";
  for (const { region } of cluster.regions.slice(0, 2)) {
    cluster.link(region, cutOff, { cut: true });
    cluster.link(cutOff, region, { cut: true });
  }
  const revocation = await ask(`${first}/tokens/app`, root, { method: "DELETE" });
  const { goneBy } = (await revocation.json()) as { goneBy: number };
  expect(goneBy).toBeLessThanOrEqual(Date.now() + 10_000);
  await expect.poll(() => Date.now(), { timeout: 60_000 }).toBeGreaterThan(goneBy);
  const read = async (url: string): Promise<number> => (await ask(`${url}/kv/a?consistency=local`, secret)).status;
  expect(await read(first)).toBe(401);
  await expect.poll(async () => read(last)).toBe(200);
  expect((await ask(`${last}/kv/a`, secret, { method: "PUT" })).status).toBe(503);
  cluster.heal();
  await expect.poll(async () => read(last), { timeout: 60_000 }).toBe(401);
});

it("[Z12] in a region that is cut off, reads by POST do not wait for their token as long as a write", async () => {
  const cluster = await startCluster({ dataDir: join(directory, "reads"), environment: { SYNOD_TOKEN: root } });
  onTestFinished(cluster.stop);
  const [first = "", , last = ""] = cluster.regions.map(({ url }) => url);
  const rules = ["keys", "services"].map((on) => ({ ns: "default", on, may: ["read"] }));
  // Only the first request with a token waits, so each attempt on a busy machine needs a new one.
  const secrets = await Promise.all(Array.from({ length: 20 }, async (_, n) => createToken(first, `t${n}`, { rules })));
  await ask(`${first}/kv/a`, root, { method: "PUT", body: "found" });
  const instance = JSON.stringify({ address: "127.0.0.7", port: 80, ttl: 3600 });
  expect((await ask(`${first}/services/web/web-1`, root, { method: "PUT", body: instance })).status).toBe(201);
  for (const path of ["/kv/a", "/tokens"]) await expect.poll(async () => (await ask(last + path, root)).ok).toBe(true);
  const cutOff = cluster.regions[2]?.region ?? "";
  for (const { region } of cluster.regions.slice(0, 2)) {
    cluster.link(region, cutOff, { cut: true });
    cluster.link(cutOff, region, { cut: true });
  }
  const soon = async (path: string, body: string, type = "application/json"): Promise<string> => {
    const began = performance.now();
    const init = { method: "POST", body, headers: { "content-type": type } };
    const text = await (await ask(last + path, secrets.pop() ?? expect.fail("each attempt was slow"), init)).text();
    return performance.now() - began < limits.gateway.gatewayMs ? text : soon(path, body, type);
  };
  const question = "\0\x01\x01\0\0\x01\0\0\0\0\0\0\x03web\x07service\x05synod\0\0\x01\0\x01";
  const reading = { success: [{ request_range: { key: btoa("a"), serializable: true } }] };
  const [dns, etcd] = await Promise.all([
    soon("/dns-query", question, "application/dns-message"),
    soon("/v3/kv/txn", JSON.stringify(reading)),
  ]);
  expect(dns).toContain("\x7f\0\0\x07");
  expect(etcd).toContain(btoa("found"));
});
