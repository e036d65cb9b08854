/**
 * Each client behind a company's proxy. The proxy is a server on loopback. Only that server gets the name `synod.test`,
 * and no test resolves it. `npm run suite -- proxy --squid` has a real proxy.
 */
import dns from "node:dns";
import { mkdtempSync, rmSync } from "node:fs";
import http, { createServer, type IncomingMessage } from "node:http";
import https from "node:https";
import type { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { getCACertificates, setDefaultCACertificates } from "node:tls";
import { inspect } from "node:util";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { upstreamOf } from "../../../src/bridges/dns/upstream.ts";
import { proxyOptionsFor } from "../../../src/bridges/etcd/proxy.ts";
import { Unreachable, Upstream as EtcdUpstream } from "../../../src/bridges/etcd/upstream.ts";
import { findingOf } from "../../../src/cli/doctor/examine.ts";
import { Synod } from "../../../src/client/index.ts";
import { Transport } from "../../../src/client/transport/transport.ts";
import { certificateAuthority } from "../../support/certificates.ts";
import { served } from "../../support/served.ts";

const url = "https://synod.test";
const password = "s3cret@/#";
const answer = JSON.stringify({ revision: 1 });
const directory = mkdtempSync(join(tmpdir(), "synod-forward-"));
const authority = certificateAuthority(directory);
const certificate = authority.issue({ names: ["synod.test"] });

const trusted = getCACertificates();
const { lookup } = dns;

beforeAll(() => setDefaultCACertificates([authority.cert]));
beforeEach(() => {
  // A client that passes the proxy by must not ask this machine's resolver.
  vi.spyOn(dns, "lookup").mockImplementation((...args) => {
    expect(args[0]).toBe("127.0.0.1");
    lookup(...args);
  });
  for (const name of Object.keys(process.env)) if (/_proxy$/i.test(name)) vi.stubEnv(name, undefined);
});
afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});
afterAll(() => {
  setDefaultCACertificates(trusted);
  rmSync(directory, { recursive: true });
});

/** Does what NODE_USE_ENV_PROXY=1 does at the start of a process. */
function optIn(variables: Readonly<Record<string, string>>): void {
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  onTestFinished(http.setGlobalProxyFromEnv(process.env));
}

/** Starts a proxy, and opts in. It answers with the statuses in turn, and repeats the last. 200 leads to `answer`. */
async function behindProxy(statuses: readonly number[], variable = "HTTPS_PROXY") {
  const logins: string[] = [];
  const statusFor = ({ headers }: IncomingMessage): number => {
    logins.push(atob(headers["proxy-authorization"]?.replace("Basic ", "") ?? ""));
    return statuses[Math.min(logins.length, statuses.length) - 1] ?? 500;
  };
  const target = https.createServer(certificate, (_, response) =>
    response.setHeader("connection", "close").end(answer),
  );
  const proxy = createServer((request, response) => response.writeHead(statusFor(request)).end(answer));
  proxy.on("connect", (request, socket: Socket) => {
    const status = statusFor(request);
    socket.on("error", () => undefined).write(`HTTP/1.1 ${status} Status\r\n\r\n`);
    if (status === 200) target.emit("connection", socket);
    else socket.end();
  });

  const { url: address, stop } = await served(proxy);
  onTestFinished(stop);
  optIn({ [variable]: address.replace("//", `//ann:${encodeURIComponent(password)}@`) });
  return { logins };
}

const errorOf = async (call: Promise<unknown>): Promise<Error> =>
  call.then(
    () => expect.fail("the call succeeded"),
    (error: unknown) => error as Error,
  );

async function etcdCall(from: string) {
  const lines: string[] = [];
  const upstream = new EtcdUpstream(from, (line) => lines.push(line));
  onTestFinished(() => upstream.close());
  const result = await upstream.call("kv/put", {}, { token: undefined }).catch((error: unknown) => error);
  return { result, lines };
}

const zoneQuery = {
  header: { id: 7, opcode: 0, recursionDesired: true, checkingDisabled: false },
  question: { name: ["synod"], type: 1, class: 1 },
  edns: null,
};

const loginRemedy = "check the login in its URL, http://USER:PASSWORD@HOST:PORT, and percent-encode the password";

describe.each([
  [407, `the proxy in HTTPS_PROXY answered 407: ${loginRemedy}`],
  [401, `the proxy in HTTPS_PROXY answered 401: ${loginRemedy}`],
  [403, "the proxy in HTTPS_PROXY answered 403: let it allow this host and port, or list the host in NO_PROXY"],
])("a refusal with %i", (status, text) => {
  it.each<[string, (synod: Synod) => Promise<unknown>]>([
    ["put", async (synod) => synod.put("a", "b")],
    ["decide", async (synod) => synod.decide("a", "b")],
    ["a lookup", async (synod) => synod.service("a").instances()],
    ["watch", async (synod) => synod.watch({ key: "a" }).next()],
    ["clock", async (synod) => synod.clock()],
  ])("[G55] ends %s after one attempt, and no error has the password", async (_, call) => {
    const { logins } = await behindProxy([status]);
    const synod = new Synod(url);
    onTestFinished(() => synod.close());
    const error = await errorOf(call(synod));

    expect(error).toMatchObject({ code: "network", outcome: "not-applied" });
    expect(error.message).toContain(text);
    expect(logins).toEqual([`ann:${password}`]);
    expect(inspect(error, { depth: null, showHidden: true })).not.toContain("s3cret");
    expect(JSON.stringify(findingOf(error))).toContain("Through a company's proxy");
  });

  it("is logged by the bridge for etcd", async () => {
    await behindProxy([status]);
    const { result, lines } = await etcdCall(url);

    expect(result).toBeInstanceOf(Unreachable);
    expect(lines).toEqual([`${url} cannot be reached: ${text}`]);
  });

  it("is logged by the bridge for DNS, which does not repeat the request", async () => {
    const { logins } = await behindProxy([status]);
    const lines: string[] = [];
    const ask = upstreamOf({ urls: [url], token: undefined });
    await ask(zoneQuery, (asked, result) => "why" in result && lines.push(`${asked} ${result.why}`));

    expect(lines).toEqual([`${url} cannot be reached: ${text}`]);
    expect(logins).toHaveLength(1);
  });
});

it("the bridge for DNS repeats a request after a busy proxy", async () => {
  const { logins } = await behindProxy([503]);
  await upstreamOf({ urls: [url], token: undefined })(zoneQuery);
  expect(logins).toHaveLength(2);
});

describe("the library", () => {
  const read = async (transport: Transport) => transport.send({ method: "GET", path: "/any", repeatable: "reads" });

  it.each([
    ["a refusal after Synod has responded", [200, 407, 200], 2],
    ["a proxy that cannot reach Synod", [503, 200], 1],
    ["a busy proxy", [429, 200], 1],
  ])("[G55] retries after %s", async (_, statuses, calls) => {
    const { logins } = await behindProxy(statuses);
    const transport = new Transport(url, {});
    for (let call = 0; call < calls; call += 1) await read(transport);
    expect(logins).toHaveLength(statuses.length);
  });

  it("[G55] ends at a refusal that follows a busy proxy, because Synod has still not been reached", async () => {
    const { logins } = await behindProxy([503, 407]);
    await expect(new Synod(url).put("a", "b")).rejects.toMatchObject({ code: "network", outcome: "not-applied" });
    expect(logins).toHaveLength(2);
  });

  it("names the variable that Node has used", async () => {
    vi.stubEnv("HTTPS_PROXY", "http://127.0.0.1:1");
    await behindProxy([407], "https_proxy");
    await expect(new Synod(url).get("a")).rejects.toThrow("the proxy in https_proxy answered 407");
  });

  it.each([407, 403])("names the proxy of a plain request that gets %i", async (status) => {
    await behindProxy([status], "HTTP_PROXY");
    await expect(new Synod("http://synod.test").get("a")).rejects.toThrow("the proxy in HTTP_PROXY");
  });

  it("does not blame the proxy for a response that has come through its tunnel", async () => {
    await behindProxy([200]);
    const error = new Transport(url, {}).foreign({ status: 404 });
    expect(error.message).toMatch(/check the address$/);
  });

  it("names a proxy that does not run", async () => {
    const { url: address, stop } = await served(createServer());
    await stop();
    optIn({ HTTPS_PROXY: address });
    await expect(new Synod(url).get("a")).rejects.toThrow("Check the proxy in HTTPS_PROXY");
  });
});

describe("HTTPS_PROXY without Node's opt-in", () => {
  const hint = "Node ignores the proxy in HTTPS_PROXY: to use it, set NODE_USE_ENV_PROXY=1";
  const unknownHost = new TypeError("fetch failed", { cause: { code: "ENOTFOUND" } });
  beforeEach(() => void vi.stubEnv("HTTPS_PROXY", "ann:s3cret@127.0.0.1:1"));

  it.each([
    ["an unknown host", async (): Promise<Response> => Promise.reject(unknownHost)],
    ["a timeout", async (): Promise<Response> => new Promise(() => undefined)],
  ])("[G55] is named after %s, without its value", async (_, fetch) => {
    const error = await errorOf(new Synod(url, { fetch, timeout: 0.05 }).get("a"));

    expect(error.message).toContain(hint);
    expect(inspect(error, { depth: null })).not.toContain("s3cret");
    expect(JSON.stringify(findingOf(error))).not.toContain("Cloudflare");
  });

  it("is not named for loopback, or after Synod has responded", () => {
    const direct = new Transport(url, {});
    direct.recognise();

    expect(direct.unreachable(unknownHost).message).not.toContain("PROXY");
    expect(new Transport("https://localhost", {}).unreachable(unknownHost).message).not.toContain("PROXY");
  });

  it("is not named after a failure of TLS, which shows a direct connection", () => {
    const expired = new TypeError("fetch failed", { cause: { code: "CERT_HAS_EXPIRED" } });
    expect(new Transport(url, {}).unreachable(expired).message).not.toContain("PROXY");
  });

  it("[I25] gives the bridge for etcd no proxy", () => {
    expect(proxyOptionsFor(url)).toEqual({});
  });
});

describe("the bridge for etcd under Node's opt-in", () => {
  it.each([
    [url, "HTTPS_PROXY"],
    [url, "HTTP_PROXY"],
    ["http://synod.test", "HTTP_PROXY"],
  ])("[I25] reaches %s through %s", async (from, variable) => {
    const { logins } = await behindProxy([200], variable);
    expect(await etcdCall(from)).toEqual({ result: { revision: 1 }, lines: [] });
    expect(logins).toEqual([`ann:${password}`]);
  });

  it("[I25] reaches loopback directly", async () => {
    const { logins } = await behindProxy([403], "HTTP_PROXY");
    const local = await served(createServer((_, response) => response.end("{}")));
    onTestFinished(local.stop);

    expect(await etcdCall(local.url)).toEqual({ result: {}, lines: [] });
    expect(logins).toEqual([]);
    expect(proxyOptionsFor("http://[::1]:8787")).toEqual({});
  });

  it("[G55] logs its own words for a proxy that hangs up, because Node's may quote the password", async () => {
    const proxy = await served(createServer().on("connect", (_, socket: Socket) => socket.end()));
    onTestFinished(proxy.stop);
    optIn({ HTTPS_PROXY: proxy.url.replace("//", "//ann:s3cret@") });

    const { lines } = await etcdCall(url);
    expect(lines).toEqual([expect.stringContaining("cannot be reached: the proxy has opened no tunnel. Check the")]);
  });

  it.each([
    ["*", false],
    ["other.test, Synod.Test", false],
    [".synod.test", false],
    ["*.synod.test", false],
    ["synod.test:443", false],
    ["eu.synod.test", false],
    ["synod.test:8443", true],
    ["u.synod.test", true],
    ["", true],
  ])("reads NO_PROXY=%s as fetch does, which takes the proxy: %s", async (list, takesProxy) => {
    const host = "https://eu.synod.test";
    vi.stubEnv("NO_PROXY", list);
    const { logins } = await behindProxy([403]);
    vi.mocked(dns.lookup).mockImplementation((...args) => {
      const callback = args.at(-1) as (error: Error) => void;
      callback(Object.assign(new Error("unknown host"), { code: "ENOTFOUND" }));
    });
    const error = await errorOf(new Synod(host).get("a"));

    expect(logins.length > 0).toBe(takesProxy);
    expect(error.message.includes("proxy")).toBe(takesProxy);
    expect("proxyEnv" in proxyOptionsFor(host)).toBe(takesProxy);
  });
});
