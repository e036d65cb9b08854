/** The local server calls HTTPS for pushes, health checks and the keys of JWT issuers. All targets are on loopback. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { Synod } from "../../src/client/index.ts";
import { startCluster } from "../../src/launcher/cluster.ts";
import { certificateAuthority, type Certificate } from "../support/certificates.ts";
import { Issuer } from "../support/issuer.ts";
import { servedSynod, type Served } from "../support/served.ts";

const directory = mkdtempSync(join(tmpdir(), "synod-https-"));
const authority = certificateAuthority(directory);
const token = "the-root-token-of-this-test";
const patient = { timeout: 60_000 };
const options = { environment: { SYNOD_TOKEN: token }, log: (): void => undefined };
let server: Served;
let synod: Synod;

afterAll(() => rmSync(directory, { recursive: true, force: true }));

function useServer(authoritiesFile: string, start: () => Promise<Served>): void {
  beforeAll(async () => {
    vi.stubEnv("SSL_CERT_FILE", authoritiesFile);
    server = await start().finally(() => vi.unstubAllEnvs());
    synod = new Synod(server.url, { token, timeout: 60 });
  });
  afterAll(async () => {
    synod.close();
    await server.stop();
  });
}

/** An issuer answers 200 at every path, so it also serves as the target of pushes and checks. */
async function startTarget(certificate: Certificate): Promise<Issuer> {
  const target = await Issuer.start(certificate);
  onTestFinished(async () => target.stop());
  return target;
}

const nameOf = ({ url }: Issuer): string => `at-${new URL(url).port}`;

async function send(method: string, path: string, body?: object): Promise<Response> {
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
  return fetch(server.url + path, { method, headers, body: body === undefined ? null : JSON.stringify(body) });
}

/** @returns the state in which a pushed job ends. */
async function push(target: Issuer): Promise<string> {
  await synod.queue(nameOf(target)).put({ push: { url: `${target.url}/push` } });
  const { id } = await synod.enqueue(nameOf(target), {});
  return (await synod.job(id, { wait: 60 })).state;
}

interface CheckResult {
  readonly status: string;
  readonly output: string;
}

/** @returns the first result of a health check. */
async function check(target: Issuer): Promise<CheckResult | undefined> {
  const path = `/services/web/${nameOf(target)}`;
  const checks = [{ kind: "http", url: `${target.url}/health`, interval: 5, timeout: 5 }];
  const registered = await send("PUT", path, {
    address: "127.0.0.1",
    port: Number(new URL(target.url).port),
    ttl: 600,
    checks,
  });
  expect(registered.ok, await registered.text()).toBe(true);
  const result = await vi.waitFor(async () => {
    const instance = (await (await send("GET", path)).json()) as { checks: CheckResult[] };
    expect(instance.checks[0]?.output).toMatch(/^(?!no result yet)./);
    return instance.checks[0];
  }, patient);
  await send("DELETE", path);
  return result;
}

/** Asks Synod to exchange a JWT of the target for an API token. */
async function exchange(target: Issuer): Promise<Response> {
  const trust = { issuer: target.url, audience: "synod", claims: { sub: ["a"] } };
  const rules = [{ ns: "default", on: "keys", prefix: "a", may: ["read"] }];
  const created = await send("POST", "/tokens", { name: nameOf(target), rules, trust });
  expect(created.status, await created.text()).toBe(201);
  const jwt = await target.sign({ aud: "synod", sub: "a" });
  return send("POST", "/tokens/exchange", { jwt });
}

const containing = (text: string): unknown => expect.stringContaining(text);

/** @param ownCause what pushes and checks report, if Synod refuses them before the runtime can. */
async function expectRefusal(target: Issuer, cause: string, ownCause = cause): Promise<void> {
  await expect(push(target)).rejects.toMatchObject({ code: "invalid-body", message: containing(ownCause) });
  expect(await check(target)).toMatchObject({ status: "critical", output: containing(ownCause) });
  expect(await (await exchange(target)).json()).toMatchObject({
    code: "issuer-unavailable",
    detail: containing(cause),
  });
  expect(target.requests).toEqual([]);
}

async function expectSuccess(target: Issuer): Promise<void> {
  expect(await push(target)).toBe("done");
  expect(await check(target)).toMatchObject({ status: "passing" });
  expect((await exchange(target)).ok).toBe(true);
}

describe("a single server", () => {
  useServer(authority.certFile, async () => servedSynod({ ...options, checkPrivate: true }));

  it("trusts the authority in SSL_CERT_FILE", async () => expectSuccess(await startTarget(authority.issue())));

  it.each([
    ["an expired certificate", authority.issue({ isExpired: true }), "certificate expired"],
    ["a certificate for another name", authority.issue({ names: ["other.test"] }), "not valid for name"],
    ["a certificate of another authority", certificateAuthority(directory).issue(), "UnknownIssuer"],
  ])("refuses %s, and says why", async (_, certificate, cause) => expectRefusal(await startTarget(certificate), cause));
});

describe("a cluster", () => {
  useServer(authority.certFile, async () => {
    const { regions, stop } = await startCluster({ ...options, checkPrivate: true, links: false });
    return { url: regions[0]?.url ?? "", stop };
  });

  it("trusts the authority in SSL_CERT_FILE", async () => expectSuccess(await startTarget(authority.issue())));
});

describe("without --checks private", () => {
  useServer(authority.certFile, async () => servedSynod(options));

  it.each(["127.0.0.1", "localhost"])("nothing calls %s, although its certificate is trusted", async (host) => {
    const target = await startTarget(authority.issue());
    target.url = target.url.replace("127.0.0.1", host);
    await expectRefusal(target, `connecting to ${new URL(target.url).host} is not allowed`, "is not public");
  });
});

describe("on a system without certificate authorities", () => {
  const emptyFile = join(directory, "empty.pem");
  writeFileSync(emptyFile, "");
  useServer(emptyFile, async () => servedSynod({ ...options, checkPrivate: true }));

  it("the server starts, and still verifies certificates", async () =>
    expectRefusal(await startTarget(authority.issue()), "UnknownIssuer"));
});
