/** `synod doctor --measure`, and the tokens of `synod doctor`. No test asserts a speed: see `npm run bench -- doctor`. */
import { once } from "node:events";
import { connect, createServer, type AddressInfo } from "node:net";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, vi, type TestContext } from "vitest";
import { examine } from "../../../src/cli/doctor/examine.ts";
import { figuresOf } from "../../../src/cli/doctor/figures.ts";
import { measureMs, Measurer } from "../../../src/cli/doctor/measure.ts";
import { DoctorSession } from "../../../src/cli/doctor/session.ts";
import { startStrict, type Strict, type StrictOptions } from "../../support/strict/launcher.ts";
import { documented } from "../../support/strict/switches.ts";
import { FaultyProxy } from "../../support/processes/faulty-proxy.ts";
import { startTarget, useDoctor } from "./run.ts";

const doctor = useDoctor();
const root = "the-root-token-of-this-deployment";
const patiently = { timeout: 200_000, interval: 100 };
let target: Awaited<ReturnType<typeof startTarget>>;
beforeAll(async () => void (target = await startTarget()));
afterAll(async () => target.stop());

async function deploy({ onTestFinished }: TestContext, options: StrictOptions = {}): Promise<Strict> {
  const strict = await startStrict({ environment: { SYNOD_TOKEN: root }, ...options });
  onTestFinished(strict.stop);
  return strict;
}

async function startProxy({ onTestFinished }: TestContext, { url }: Strict): Promise<FaultyProxy> {
  const proxy = await FaultyProxy.start(url);
  onTestFinished(() => proxy.close());
  return proxy;
}

async function ask({ url }: Strict, path: string, body?: object): Promise<Record<string, unknown>> {
  const headers = { authorization: `Bearer ${root}`, "content-type": "application/json" };
  const response = await fetch(url + path, { headers, ...(body && { method: "POST", body: JSON.stringify(body) }) });
  return (await response.json()) as Record<string, unknown>;
}

async function expectNothingLeft(strict: Strict): Promise<void> {
  const lists = ["tokens", "kv", "services", "leases"].map(async (path) => ask(strict, `/ns/synod-doctor/${path}`));
  expect(await Promise.all(lists)).toMatchObject([{ tokens: [] }, { keys: [] }, { services: [] }, { leases: [] }]);
  expect(await ask(strict, "/status")).toMatchObject({ acceptors: Array<unknown>(3).fill({ identity: "empty" }) });
}

interface Settings {
  readonly token?: string | undefined;
  readonly targetUrl?: string;
  readonly silenceMs?: number;
  readonly timeoutMs?: number;
}

/** Measures as the command does, but with a short silence. */
async function measure(url: string, settings: Settings = { token: root }) {
  const { token, targetUrl, silenceMs = 0, timeoutMs = measureMs } = settings;
  const session = new DoctorSession(url, token, timeoutMs, new AbortController().signal);
  const pushed = targetUrl === undefined ? null : { url: targetUrl, headers: {} };
  const measurer = new Measurer(session, { target: pushed, silenceMs, onProgress: () => undefined });
  const problems: string[] = [];
  await examine(
    session,
    "default",
    async (first, run) => measurer.measure(first, run),
    (check, { result, detail }) => result === "ok" || problems.push(`${result} ${check}: ${detail}`),
  );
  const figures = Object.fromEntries(figuresOf(measurer.measurement).map((row) => [row.figure, row.measured]));
  return { ...measurer.measurement, figures, problems, requests: session.requests };
}

describe("synod doctor --measure", { concurrent: true, timeout: 400_000 }, () => {
  it("[W2] runs 60 jobs through the handlers and the target within the limits, and leaves nothing", async (test) => {
    const code = { app: join(import.meta.dirname, "../../support/strict/worker/with-jobs.ts") };
    const dataCentres = { wnam: "SJC", enam: "IAD", weur: "AMS" };
    const strict = await deploy(test, { code, switches: { ...documented, dataCentres, versions: { "*": "app" } } });
    const { problems, samples, figures, jobs, requests } = await measure(strict.url, {
      token: root,
      targetUrl: `${target.url}/sixty`,
    });
    expect(problems).toEqual([]);
    expect(jobs).toMatchObject([
      { through: "Jobs", done: 60 },
      { through: "--target", done: 60 },
    ]);
    expect(target.received.filter((line) => line.startsWith("POST /sixty"))).toHaveLength(60);
    expect((await strict.report()).refused).toEqual([]);
    expect(samples.filter(({ of }) => of !== "clock")).toHaveLength(21);
    expect(figures["enam, data centre"]).toBe("IAD");
    expect(Object.values(figures).join()).not.toMatch(/no sample|no answer/);
    // The help says: about 60, and 6 more for each 60 jobs.
    expect(Math.abs(requests - 72)).toBeLessThan(10);
    expect(strict.log.join()).toMatch(/"audit":"write"[^}]*"name":"synod-doctor-measure"/);
    await expectNothingLeft(strict);
    expect(await ask(strict, "/ns/synod-doctor/queues/measure/jobs?state=done")).toMatchObject({ jobs: [] });
  });

  it("fails if the platform allows fewer requests than Synod assumes", async (test) => {
    const strict = await deploy(test, { switches: { ...documented, fetches: 35 } });
    const { problems } = await measure(strict.url, { token: root, targetUrl: target.url, timeoutMs: 100_000 });
    expect(problems).toEqual([expect.stringMatching(/^failed jobs: [1-5]?\d of 60 jobs/)]);
  });

  it("works without tokens, and quotes no response of a target that refuses", async (test) => {
    const strict = await deploy(test, { environment: {} });
    const { problems } = await measure(strict.url, { targetUrl: `${target.url}/refusing` });
    expect(problems).toEqual([
      "warning jobs: 0 of 60 jobs through --target were done: the POST of a job got the status 403",
    ]);
    await expectNothingLeft(strict);
  });

  it("counts the opening of a connection in no sample", async (test) => {
    const strict = await deploy(test);
    /** The first request of each connection. */
    const firstRequests: string[] = [];
    const proxy = createServer((client) => {
      const server = connect(Number(new URL(strict.url).port), "127.0.0.1");
      for (const socket of [client, server]) socket.on("error", () => undefined);
      client.once("data", (bytes) => firstRequests.push(String(bytes)));
      client.pipe(server).pipe(client);
      client.on("close", () => server.destroy());
    });
    await once(proxy.listen(0, "127.0.0.1"), "listening");
    test.onTestFinished(() => void proxy.close());
    // Node closes an idle connection after 4 s.
    await measure(`http://127.0.0.1:${(proxy.address() as AddressInfo).port}`, { token: root, silenceMs: 6_000 });
    expect(firstRequests.filter((text) => !/authorization/i.test(text)).length).toBeGreaterThanOrEqual(6);
    expect(firstRequests.filter((text) => text.includes("Bearer synod_") && !text.includes("?region="))).toEqual([]);
  });

  it("measures the other regions while one hangs, and takes no sample for which the time is too short", async (test) => {
    const strict = await deploy(test);
    await measure(strict.url);
    await strict.set({ hung: ["weur"] });
    const { problems, figures } = await measure(strict.url);
    expect(problems).toEqual([
      expect.stringMatching(/^failed samples: 6 of 39 .*: clock in weur \(clock-unreachable\)$/),
    ]);
    expect([figures["weur, round trip"], figures["proposal, after silence"]]).toEqual([
      "no answer",
      expect.stringMatching(/^\d+ ms/),
    ]);
    const short = await measure(strict.url, { token: root, silenceMs: measureMs });
    expect(short.samples.filter(({ state }) => state === "cold")).toEqual([]);
  });

  it("revokes a token whose creation got no response, and one that a killed run has left", async (test) => {
    const strict = await deploy(test);
    const proxy = await startProxy(test, strict);
    await ask(strict, "/tokens", { name: "synod-doctor-measure", rules: [{ ns: "a", on: "keys", may: ["read"] }] });
    proxy.faultOf = ({ method, path }) => (method === "POST" && path.endsWith("/tokens") ? "lose" : undefined);
    expect((await measure(proxy.url)).problems).toEqual([expect.stringMatching(/^failed token: .*\(network\)$/)]);
    expect(proxy.to("/tokens").map(({ method, status }) => `${method} ${status}`)).toEqual([
      "DELETE 200",
      "POST 201",
      "DELETE 200",
    ]);
    await expectNothingLeft(strict);
  });

  it.for(["/leases", "/kv/measuring", "-lookup", "/time/regions", "/tokens", "/decisions/"])(
    "cleans up after Ctrl-C that follows the request for %s",
    async (part, test) => {
      const strict = await deploy(test);
      const proxy = await startProxy(test, strict);
      const { child, ended } = doctor.start(["--measure", "--url", proxy.url], root);
      // The signal comes with the next request. For the token, that is its creation.
      proxy.faultOf = (): undefined => {
        if (proxy.requests.at(-2)?.path.includes(part) === true && !child.killed) child.kill("SIGINT");
      };
      expect((await ended).code).toBe(130);
      await expectNothingLeft(strict);
    },
  );

  it("refuses a second run, shows its progress, and reports its samples without a secret after Ctrl-C", async (test) => {
    const strict = await deploy(test);
    const { child, ended } = doctor.start(["--measure", "--json", "--url", strict.url], root);
    let progress = "";
    child.stderr?.on("data", (bytes: Buffer) => (progress += String(bytes)));
    await vi.waitFor(() => expect(progress).toContain("30 s of silence before a cold proposal (1 of 6)"), patiently);
    const second = await doctor.report(["--measure", "--url", strict.url], root);
    expect([second.code, second.failed]).toEqual([1, ["preparation: another synod doctor --measure is running"]]);
    expect(await ask(strict, "/tokens")).toMatchObject({ tokens: [{ name: "synod-doctor-measure" }] });
    child.kill("SIGINT");
    const { code, stdout, stderr } = await ended;
    expect([code, JSON.parse(stdout)]).toMatchObject([130, { ok: false, interrupted: true }]);
    expect(stdout.match(/"state":"warm"/g)).toHaveLength(15);
    expect(stdout + stderr).not.toMatch(new RegExp(`synod_|${root}`));
    await expectNothingLeft(strict);
  });

  it("skips the proposal, and fails for the quota, if the doctor's decisions have reached one", async (test) => {
    const { url } = await deploy(test, { environment: {} });
    const put = async (path: string, body: string, headers = {}): Promise<number> =>
      (await fetch(`${url}/ns/synod-doctor/${path}`, { method: "PUT", body, headers })).status;
    await put("quota", JSON.stringify({ bytes: 1_000_000, decisions: true }), { "content-type": "application/json" });
    const propose = async (): Promise<number> => put(`decisions/${crypto.randomUUID()}`, "x".repeat(64_000));
    await test.expect.poll(propose, patiently).toBe(507);
    expect(await doctor.report(["--url", url])).toMatchObject({
      code: 1,
      findings: { proposal: { result: "skipped", detail: expect.stringContaining("quota-exceeded") as unknown } },
    });
  });

  it("needs no new permission for the checks, and no tokens:write for a measurement", async (test) => {
    const strict = await deploy(test);
    const createToken = async (name: string, ...kinds: readonly string[]): Promise<string> => {
      const rules = kinds.map((on) => ({ ns: "synod-doctor", on, may: ["read", "write"] }));
      return String((await ask(strict, "/tokens", { name, rules }))["secret"]);
    };
    const earlier = await createToken("earlier", "keys", "locks", "store");
    expect(await doctor.report(["--url", strict.url], earlier)).toMatchObject({
      code: 0,
      findings: { proposal: { result: "skipped" }, lookup: { result: "skipped" }, "clean-up": { result: "ok" } },
    });
    const token = await createToken("wider", "keys", "store", "decisions", "services");
    expect((await measure(strict.url, { token })).problems).toEqual([
      expect.stringMatching(/^warning token: no temporary API token was created \(forbidden\)/),
    ]);
  });
});
