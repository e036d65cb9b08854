/** A failure to reach Synod names its cause, in each client. The servers are real ones on loopback. */
import { mkdtempSync, rmSync } from "node:fs";
import { createServer, type RequestListener, type Server } from "node:http";
import { createServer as createHttpsServer } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { getCACertificates, setDefaultCACertificates } from "node:tls";
import { afterAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { Upstream as EtcdUpstream } from "../../../src/bridges/etcd/upstream.ts";
import { Upstream as NtpUpstream } from "../../../src/bridges/ntp/upstream.ts";
import { BackupSession } from "../../../src/cli/backup/session.ts";
import { findingOf } from "../../../src/cli/doctor/examine.ts";
import { writeFlags } from "../../../src/cli/transfer/consul-flags.ts";
import { clientOf, explained } from "../../../src/cli/verbs/client.ts";
import { Synod } from "../../../src/client/index.ts";
import { Pipeline } from "../../../src/client/pipeline.ts";
import { regionsAt } from "../../../src/client/time/time-source.ts";
import { Transport } from "../../../src/client/transport/transport.ts";
import { certificateAuthority } from "../../support/certificates.ts";
import { served } from "../../support/served.ts";
import { html, problemOf, refuse, scripted, silent, useVirtualTime, within } from "./scripted-server.ts";

const token = "a-token";

async function urlOf(server: Server): Promise<string> {
  const { url, stop } = await served(server);
  onTestFinished(stop);
  return url;
}

const serve = async (listener: RequestListener): Promise<string> => urlOf(createServer(listener));

const redirectTo = async (target: string): Promise<string> =>
  serve((_, response) => response.writeHead(307, { location: `${target}/there?state=secret` }).end());

const page =
  (status: number, title: string): RequestListener =>
  (_, response) =>
    response.writeHead(status, { "content-type": "text/html" }).end(`<title>${title}</title>`);

const refusal =
  (status: number, code: string): RequestListener =>
  (_, response) =>
    response
      .writeHead(status, { "content-type": "application/problem+json" })
      .end(JSON.stringify(problemOf(status, code)));

const errorOf = async (call: Promise<unknown>): Promise<Error> =>
  call.then(
    () => expect.fail("the call succeeded"),
    (error: unknown) => error as Error,
  );

describe.each([
  ["Synod at another origin", refusal(401, "unauthorized"), "unauthorized"],
  ["a login page", page(200, "Sign in"), "not-synod"],
])("a redirect to %s", (_, listener, code) => {
  async function redirect(): Promise<{ readonly url: string; readonly cause: string }> {
    const target = await serve(listener);
    return { url: await redirectTo(target), cause: `redirected to ${target}/there. ` };
  }

  it.each<[string, (synod: Synod) => Promise<unknown>]>([
    ["get", async (synod) => synod.get("a")],
    ["decide", async (synod) => synod.decide("a", "b")],
    ["a lookup", async (synod) => synod.service("a").instances()],
    ["watch", async (synod) => synod.watch({ key: "a" }).next()],
    ["clock", async (synod) => synod.clock()],
  ])("is named by %s", async (_name, call) => {
    const { url, cause } = await redirect();
    const synod = new Synod(url, { token });
    onTestFinished(() => synod.close());
    const error = await errorOf(call(synod));
    expect(error).toMatchObject({ code });
    expect(error.message).toContain(cause);
    expect(error.message).not.toContain("option `token`");
  });

  it("is named by the command, which does not ask for the token that it has", async () => {
    const { url, cause } = await redirect();
    vi.stubEnv("SYNOD_TOKEN", token);
    onTestFinished(() => void vi.unstubAllEnvs());
    const error = await errorOf(explained(async () => clientOf({ url }).job("a:1-0")));
    expect(error.message).toContain(cause);
    expect(error.message).not.toContain("SYNOD_TOKEN");
    expect(JSON.stringify(findingOf(error.cause))).not.toContain("SYNOD_TOKEN");
  });

  it("is named by the download of a backup's file", async () => {
    const { url, cause } = await redirect();
    const flags = { values: { url }, switches: new Set<string>(), words: [], program: [] };
    const session = new BackupSession(flags, new AbortController().signal);
    await expect(session.bytes("default", "/backups/a")).rejects.toThrow(cause);
  });

  it("is named by regionsAt", async () => {
    const { url, cause } = await redirect();
    await expect(regionsAt(url, fetch, new AbortController().signal)).rejects.toThrow(cause);
  });

  it("is logged by the bridge for etcd", async () => {
    const { url, cause } = await redirect();
    const log = vi.fn<(line: string) => void>();
    const upstream = new EtcdUpstream(url, log);
    onTestFinished(() => upstream.close());
    await errorOf(upstream.call("kv/range", {}, { token }));
    expect(log).toHaveBeenCalledWith(expect.stringContaining(cause));
  });

  it("is logged by the bridge for NTP", async () => {
    const { url, cause } = await redirect();
    const logged = new Promise<string>((failed) => {
      const upstream = new NtpUpstream({ from: url, regions: ["weur"], token, concluded: () => undefined, failed });
      onTestFinished(() => upstream.stop());
      upstream.start();
    });
    expect(await logged).toContain(cause);
  });
});

it("an import does not take a login page for the confirmation of Consul's flags", async () => {
  const transport = new Transport(await redirectTo(await serve(page(200, "Sign in"))), {});
  const record = { key: Uint8Array.of(97), value: Uint8Array.of(), consulFlags: "1", revision: 1 };
  await expect(writeFlags(transport, [record])).rejects.toThrow("Sign in");
});

it("the command names a redirect to another server's JSON", async () => {
  const target = await serve((_, response) =>
    response.writeHead(200, { "content-type": "application/json" }).end("{}"),
  );
  const synod = clientOf({ url: await redirectTo(target) });
  await expect(synod.job("a:1-0")).rejects.toThrow(`redirected to ${target}`);
});

it("still follows a redirect that works", async () => {
  const job = { id: "a:1-0", state: "done" };
  const url = await redirectTo(await serve((_, response) => response.end(JSON.stringify(job))));
  expect(await new Synod(url).job(job.id)).toEqual(job);
});

it("still asks for a token that was not given", async () => {
  const url = await redirectTo(await serve(refusal(401, "unauthorized")));
  await expect(new Synod(url).get("a")).rejects.toThrow("option `token`");
});

it.each([
  [400, "The plain HTTP request was sent to HTTPS port", "sent to HTTPS port"],
  [403, "Forbidden", "no login page or firewall"],
  [413, "Too Large", "raise the proxy's limit"],
  [404, "\u001b[2J", "not as Synod does: check the address"],
])("explains a proxy's page with the status %i", async (status, title, cause) => {
  await expect(new Synod(await serve(page(status, title))).get("a")).rejects.toThrow(cause);
});

describe("a failed TLS handshake", () => {
  const directory = mkdtempSync(join(tmpdir(), "synod-causes-"));
  const authority = certificateAuthority(directory);
  afterAll(() => rmSync(directory, { recursive: true }));

  it.each([
    ["renew the server's certificate", authority.issue({ isExpired: true })],
    ["use a host name that the server's certificate lists", authority.issue({ names: ["other.test"] })],
    ["NODE_EXTRA_CA_CERTS", certificateAuthority(directory).issue()],
  ])("advises: %s", async (advice, certificate) => {
    const trusted = getCACertificates();
    onTestFinished(() => setDefaultCACertificates(trusted));
    setDefaultCACertificates([authority.cert]);
    const error = await errorOf(new Synod(await urlOf(createHttpsServer(certificate))).get("a"));
    expect(error).toMatchObject({ code: "network" });
    expect(error.message).toContain(advice);
  });

  it("names a port without TLS", async () => {
    const url = (await serve(page(200, "Plain"))).replace("http:", "https:");
    await expect(new Synod(url).get("a")).rejects.toThrow("does not use TLS");
  });
});

it("a pipeline says that its WebSocket does not open", async () => {
  const pipeline = new Pipeline({ url: await serve(page(400, "No upgrade")), timeoutMs: 200 });
  onTestFinished(() => pipeline.close());
  const message = async (): Promise<string> => (await errorOf(pipeline.get("a"))).message;
  await expect.poll(message, { timeout: 30_000 }).toContain("the WebSocket did not open");
});

describe("a timeout", () => {
  useVirtualTime();

  it("names the failure of an earlier attempt", async () => {
    const error = (await within(16_000, scripted(html(502), silent).client.get("a"))) as Error;
    expect(error).toMatchObject({ code: "deadline" });
    expect(error.message).toContain("An earlier attempt failed: http://synod.test answered 502");
  });

  it("names a missing majority rather than a later failure of the proxy", async () => {
    const { client } = scripted(refuse(503, "no-quorum"), html(502), silent);
    const error = (await within(16_000, client.get("a"))) as Error;
    expect(error.message).toContain("An earlier attempt found no majority");
  });

  it("does not blame Node's connections for a silent outage, however many calls wait", async () => {
    vi.spyOn(globalThis, "fetch").mockImplementation(async () => new Promise(() => undefined));
    const synod = new Synod("https://127.0.0.1:1", { share: false });
    const failing = Array.from({ length: 200 }, async () => errorOf(synod.get("a")));
    const errors = (await within(16_000, Promise.all(failing))) as readonly Error[];
    const messages = new Set(errors.map(({ message }) => message));
    expect([...messages]).toEqual([expect.stringMatching(/within 15 s\. Check that Synod runs/)]);
  });
});
