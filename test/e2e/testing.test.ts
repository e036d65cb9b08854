/** `synod/testing` and `synod/testing/worker`, from the built package. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createHttpsServer } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { Synod, type RunningJob } from "../../src/client/index.ts";
import { gatewayEntry } from "../../src/launcher/bundle.ts";
import { startSingle } from "../../src/launcher/single.ts";
import type { startSynod, TestSynod } from "../../src/testing/types.d.ts";
import { certificateAuthority } from "../support/certificates.ts";
import { served } from "../support/served.ts";
import { inNode, inOutage, plainest, useBuiltPackage } from "./support/test-kit.ts";

const { project, dist, node } = useBuiltPackage();
const authority = certificateAuthority(project);
const day = 86_400;

function spyOnWarnings(): () => string {
  const warn = vi.spyOn(console, "warn").mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  return () => warn.mock.calls.join("\n");
}

describe("startSynod", () => {
  let test: TestSynod;
  let synod: Synod;

  beforeAll(async () => {
    vi.stubEnv("SSL_CERT_FILE", authority.certFile);
    test = await ((await import(join(dist, "testing.js"))) as { startSynod: typeof startSynod }).startSynod();
    vi.unstubAllEnvs();
    synod = new Synod(test.url, { timeout: 120 });
  });
  beforeEach(async (context) => test.reset(context));
  afterAll(async () => {
    synod.close();
    await test.stop();
    await expect(new Synod(test.url).get("key")).rejects.toThrow("Call close()");
  });

  function work(queue: string, handler: (job: RunningJob) => unknown): void {
    const worker = synod.work(queue, { onFailure: () => undefined }, handler);
    onTestFinished(async () => worker.stop());
  }

  it("pushes a job over HTTPS", async () => {
    const { url, stop } = await served(createHttpsServer(authority.issue(), (_, response) => response.end()));
    onTestFinished(stop);
    await synod.queue("secure").put({ push: { url } });
    const { id } = await synod.enqueue("secure", {});
    expect(await synod.job(id, { wait: 60 })).toMatchObject({ state: "done" });
  });

  it("[G59] refuses unknown options, but takes a runner's context", async (context) => {
    await test.reset(context);
    await expect(test.reset({ time: 0 } as object)).rejects.toThrow("reset: the option time is unknown");
    await expect(test.advance(0, { timeout: 1 } as object)).rejects.toThrow("advance: the option timeout is unknown");
  });

  it("[T8] has no warning of a clock after advance, or after a reset to an earlier time", async () => {
    const signals = async (): Promise<unknown> => {
      const { warnings } = (await (await fetch(`${test.url}/status`)).json()) as { warnings: string[] };
      return [warnings.filter((warning) => warning.includes("clock")), (await fetch(`${test.url}/monitor`)).status];
    };
    for (const move of [
      async () => test.advance(day),
      async () => test.reset(),
      async () => test.reset({ now: "2020-01-01T00:00:00Z" }),
    ]) {
      await synod.put("written", "before");
      await move();
      expect(await signals()).toEqual([[], 200]);
      await synod.put("written", "after");
      expect(await signals()).toEqual([[], 200]);
    }
  });

  it("frees the name of a deleted namespace in a reset", async () => {
    const write = async (): Promise<Response> => fetch(`${test.url}/ns/shop/kv/a`, { method: "PUT", body: "1" });
    await write();
    expect((await fetch(`${test.url}/namespaces/shop?confirm=shop`, { method: "DELETE" })).status).toBe(200);
    await test.advance(3600);
    expect((await write()).status).toBe(410);
    await test.reset();
    expect((await write()).ok).toBe(true);
  });

  it("has a reset without a parameter, which Jest and Mocha would take for `done`", () => {
    expect(test.reset).toHaveLength(0);
  });

  it("runs a delayed job, and its retry after the back-off", async () => {
    const attempts: number[] = [];
    work("mail", ({ attempt }) => {
      if (attempts.push(attempt) === 1) throw Object.assign(new Error("busy"), { after: 3600 });
    });
    const { id } = await synod.enqueue("mail", {}, { delay: day });
    await test.advance(day - 3600);
    expect(attempts).toEqual([]);
    await test.advance(3600);
    expect(attempts).toEqual([1]);
    await test.advance(3600);
    expect(await synod.job(id)).toMatchObject({ state: "done" });
  });

  it("fires a schedule on each skipped day", async () => {
    let fired = 0;
    work("report", () => (fired += 1));
    const cron = `0 ${(new Date().getUTCHours() + 12) % 24} * * *`;
    await synod.schedule("report").put({ cron, zone: "UTC", job: { queue: "report" } });
    await test.advance(5 * day);
    expect(fired).toBe(5);
  });

  it("ends keys, locks and the refusals that a client remembers", async () => {
    const isAllowed = async (): Promise<boolean> => (await synod.limit("login", { limit: 1, per: 1800 })).allowed;
    await synod.put("code", "1234", { ttl: 3600 });
    const expires = (await synod.get("code"))?.expires;
    await synod.put("open", "", { expires });
    const lock = await synod.lock("report", { ttl: 3600 });
    expect([await isAllowed(), await isAllowed()]).toEqual([true, false]);
    await test.advance(3600);
    expect(await synod.get("open")).toBeNull();
    await expect(synod.put("open", "", { expires })).rejects.toMatchObject({ code: "expiry-passed" });
    expect([await isAllowed(), await synod.get("code")]).toEqual([true, null]);
    expect((await synod.lockInfo("report")).holder).toBeNull();
    await expect(lock.put("late", "write")).rejects.toThrow(/lock/);
  });

  it("moves on without an attempt that hangs", async () => {
    const [began, end] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    await synod.queue("slow").update({ attempts: 1 });
    work("slow", async () => {
      began.resolve();
      await end.promise;
    });
    const { id } = await synod.enqueue("slow", {});
    await began.promise;
    const warnings = spyOnWarnings();
    await test.advance(3600, { wait: 0.1 });
    const { state } = await synod.job(id);
    end.resolve();
    expect(state).toBe("dead");
    expect(warnings()).toMatch(/queue slow still runs.*wait: /);
  });

  it("keeps a registration only while its client runs", async () => {
    const owner = new Synod(test.url, { timeout: 120 });
    const onState = vi.fn<() => void>();
    await owner.register("bank", { instance: "bank-1", address: "127.0.0.1", port: 9, onState });
    await test.advance(day);
    expect([await synod.service("bank").instances(), onState.mock.calls]).toMatchObject([[{ port: 9 }], []]);
    owner.close();
    // A renewal that is on its way would count as a sign of life.
    await synod.put("key", "value");
    await test.advance(120);
    expect(await synod.service("bank").instances()).toEqual([]);
  });

  it("ends the registrations at a reset, also one whose id the next test uses", async () => {
    const register = async (instance: string, port: number) =>
      synod.register("bank", { instance, address: "127.0.0.1", port, ttl: 3600 });
    const earlier = [await register("bank-1", 7), await register("bank-2", 8)];
    // As in another process, the client does not see the call of `reset`.
    await fetch(`${test.url}/_test/reset`, { method: "POST", body: "{}" });
    const later = await register("bank-2", 9);
    await expect.poll(() => earlier.map(({ state }) => state)).toEqual(["lost", "lost"]);
    await synod.service("bank").deregister("bank-2");
    await expect.poll(async () => synod.service("bank").instances()).toMatchObject([{ port: 9 }]);
    expect(await later.release()).toBe(true);
  });

  it("works beside a stub of fetch, starts at a given time, and warns of milliseconds", async () => {
    const warnings = spyOnWarnings();
    vi.stubGlobal("fetch", async () => Response.json({}));
    onTestFinished(() => void vi.unstubAllGlobals());
    await test.reset({ now: "2020-01-01T00:00:00Z" });
    await test.advance(3 * day * 1000);
    expect(warnings()).toContain("3000 days: did you mean 259200?");
    await expect(test.synod.get("key")).rejects.toThrow("the mock must pass on");
    await expect(test.reset({ now: "soon" })).rejects.toThrow("now must be a time");
    vi.unstubAllGlobals();
    expect(new Date((await test.synod.now()).latest).getUTCFullYear()).toBe(2028);
  });

  it("throws under fake timers if a worker's jobs are left undone, but not for a queue without one", async () => {
    async function advanceWithFakeTimers(): Promise<void> {
      vi.useFakeTimers({ toFake: ["setTimeout"] });
      await test.advance(0).finally(() => vi.useRealTimers());
    }
    const { id } = await synod.enqueue("served", {});
    await advanceWithFakeTimers();
    const worker = synod.work("served", () => undefined);
    await synod.job(id, { wait: 60 });
    await worker.stop();
    await test.reset();
    await synod.enqueue("served", {});
    await expect(advanceWithFakeTimers()).rejects.toThrow("fake timers are on");
  });

  it("waits for the delivery of a pushed job beyond `wait`", async () => {
    const server = createServer((_, response) => void setTimeout(() => response.end(), 500)).listen(0, "127.0.0.1");
    onTestFinished(() => void server.close());
    await once(server, "listening");
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
    await synod.queue("hook").update({ attempts: 1, push: { url, secret: `whsec_${"abcd".repeat(11)}` } });
    const { id } = await synod.enqueue("hook", {}, { delay: 600 });
    const warnings = spyOnWarnings();
    await test.advance(day, { wait: 0.1 });
    expect([(await synod.job(id)).state, warnings()]).toEqual(["done", ""]);
  });

  it("ends a refusal for a client that does not see the call of advance", async () => {
    const isAllowed = async (): Promise<boolean> => (await synod.limit("login", { limit: 1, per: 1800 })).allowed;
    expect([await isAllowed(), await isAllowed()]).toEqual([true, false]);
    await fetch(`${test.url}/_test/advance`, { method: "POST", body: '{"seconds":3600}' });
    expect(await isAllowed()).toBe(true);
  });

  it("signs a pushed job with the time of its receiver", async () => {
    const ages: number[] = [];
    const server = createServer(({ headers, method }, response) => {
      if (method === "POST") ages.push(Date.now() / 1000 - Number(headers["webhook-timestamp"]));
      response.end();
    }).listen(0, "127.0.0.1");
    onTestFinished(() => void server.close());
    await once(server, "listening");
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
    await synod.queue("hook").update({ push: { url, secret: `whsec_${"abcd".repeat(11)}` } });
    await synod.enqueue("hook", {}, { delay: day });
    await test.advance(day);
    expect(ages.map((age) => age > -3600)).toEqual([true]);
  });

  it("resets keys, decisions and time, and workers continue", async () => {
    const seen: unknown[] = [];
    work("mail", ({ data }) => seen.push(data));
    await Promise.all([synod.put("key", "old"), synod.decide("winner", "old")]);
    await synod.enqueue("mail", "old", { delay: 2 * day });
    await test.advance(day);
    expect((await synod.now()).latest).toBeGreaterThan(Date.now() + day * 500);
    await test.reset();
    expect([await synod.get("key"), await synod.decision("winner")]).toEqual([null, null]);
    expect((await synod.now()).latest).toBeLessThan(Date.now() + day * 500);
    await synod.enqueue("mail", "new", { delay: day });
    await test.advance(3 * day);
    expect(seen).toEqual(["new"]);
  });

  it("lets a worker continue without a warning when reset sets the clock back", async () => {
    await test.reset({ now: new Date(Date.now() + 1000 * day * 1000) });
    work("quiet", () => undefined);
    await synod.enqueue("quiet", {});
    await test.advance(0);
    const warnings = spyOnWarnings();
    await test.reset();
    const { id } = await synod.enqueue("quiet", {});
    expect(await synod.job(id, { wait: 60 })).toMatchObject({ state: "done" });
    expect(warnings()).not.toContain("clock");
  });

  it("ends a wait for a decision if its time is skipped, and no longer wait", async () => {
    await synod.decide("other", "value");
    await test.advance(day);
    const [short, long] = [3600, 7200].map(async (wait) => synod.decision("winner", { wait }));
    await test.advance(3600);
    expect(await short).toBeNull();
    await synod.decide("winner", "ada");
    expect((await long)?.text()).toBe("ada");
  });

  it("ends a wait for a decision in a client that does not see the call of advance", async () => {
    const outside = new Synod(test.url.replace("127.0.0.1", "localhost"), { timeout: 120 });
    const waiting = outside.decision("winner", { wait: 3600 });
    // Only the skips after the request's arrival count.
    await expect.poll(async () => Promise.race([waiting, test.advance(3600)])).toBeNull();
  });

  it("skips time while a region hangs, and ends the hang at a reset", async () => {
    await test.hang("wnam");
    work("mail", () => undefined);
    const { id } = await synod.enqueue("mail", {}, { delay: 600 });
    await synod.put("code", "1234", { ttl: 3600 });
    await test.advance(3600);
    expect([(await synod.job(id)).state, await synod.get("code")]).toEqual(["done", null]);
    await test.reset();
    // A first write needs every region.
    expect((await synod.decide("winner", "ada")).yours).toBe(true);
  });

  it("awaits a first claim that is late while a region hangs", async () => {
    await test.hang("wnam");
    const { id } = await synod.enqueue("mail", {});
    const advancing = test.advance(0);
    await Promise.race([advancing, new Promise((resolve) => setTimeout(resolve, 1000))]);
    const handler = vi.fn();
    work("mail", handler);
    await advancing;
    expect(handler).toHaveBeenCalledOnce();
    expect((await synod.job(id)).state).toBe("done");
  });

  it("has no majority while two regions hang, and does the due work afterwards", async () => {
    work("mail", () => undefined);
    const { id } = await synod.enqueue("mail", {}, { delay: 600 });
    await Promise.all([test.hang("wnam"), test.hang("enam")]);
    const hasty = new Synod(test.url, { timeout: 0.5 });
    await expect(hasty.decide("winner", "ada")).rejects.toMatchObject({ code: "deadline" });
    await test.advance(day);
    await test.resume("enam");
    expect(await synod.job(id, { wait: 60 })).toMatchObject({ state: "done" });
  });

  it("refuses to hang an unknown region", async () => {
    await expect(test.hang("apac")).rejects.toThrow("one of wnam, enam, weur");
  });

  it("takes reset as the callback of any promise", async () => {
    await test.advance(0).then(test.reset);
    await synod.put("key", "value");
    await synod.get("absent").then(test.reset);
    expect(await synod.get("key")).toBeNull();
  });

  it("forgets an API token at a reset", async () => {
    const body = JSON.stringify({ name: "app", rules: [{ ns: "default", on: "keys", may: ["read"] }] });
    const headers = { "content-type": "application/json" };
    const created = await fetch(`${test.url}/tokens`, { method: "POST", headers, body });
    const { secret } = (await created.json()) as { secret: string };
    const app = new Synod(test.url, { token: secret, timeout: 120 });
    expect([created.status, await app.get("key")]).toEqual([201, null]);
    await test.reset();
    await expect(app.get("key")).rejects.toMatchObject({ status: 401 });
  });

  it("takes no order from a web page", async () => {
    const headers = { origin: "http://127.0.0.1:1" };
    expect((await fetch(`${test.url}/_test/reset`, { method: "POST", headers, body: "{}" })).ok).toBe(false);
  });

  it("refuses what is no duration", async () => {
    for (const seconds of [-1, NaN, Infinity, "60", 14 * day * 1000])
      await expect(test.advance(seconds as number)).rejects.toThrow("must be a number of seconds");
  });
});

it.each([
  ["ends without stop", ""],
  ["is killed", 'process.kill(process.pid, "SIGKILL")'],
])("ends Synod if the test's process %s", async (_, last) => {
  const code = `require("synod/testing").startSynod().then(({ url }) => { console.log(url); ${last} })`;
  const child = spawn(process.execPath, ["--input-type=commonjs", "-e", code], { cwd: project });
  const url = (await child.stdout.toArray()).join("").trim();
  expect(url).toMatch(/^http:\/\/127\.0\.0\.1:\d+$/);
  await expect.poll(async () => fetch(`${url}/version`).catch(() => "gone")).toBe("gone");
});

it("stops at the end of `await using`, in a loader that cannot require an ES module", async () => {
  const code = `(async () => {
    await using test = await require("synod/testing").startSynod();
    await test.synod.job("mail:9-0").catch((error) => console.log(error instanceof require("synod").SynodError));
    return test.url;
  })().then(fetch).catch((error) => console.log(error.message))`;
  expect(await node("--no-experimental-require-module", "--input-type=commonjs", "-e", code)).toBe(
    "true\nfetch failed\n",
  );
});

it.each(Object.entries({ order: plainest, auction: inNode }))(
  "passes the guide's test %s in Node",
  async (name, text) => {
    writeFileSync(join(project, `${name}.mjs`), text);
    expect(await node(`${name}.mjs`)).toMatch(/pass 1\b/);
  },
);

it("passes the guide's test of an outage", async () => {
  writeFileSync(join(project, "outage.mjs"), inOutage);
  expect(await node("outage.mjs")).toMatch(/pass 1\b/);
});

it.each([
  ["a deployment from the repository", gatewayEntry],
  ["synod/worker and synod start", join(dist, "worker.js")],
])("no request moves the time of the Worker of %s", async (_, entry) => {
  const server = await startSingle({ dataDir: null, port: 0, entry });
  onTestFinished(server.stop);
  const synod = new Synod(server.url, { timeout: 120 });
  await synod.put("key", "value", { ttl: 3600 });
  for (const action of ["advance", "reset"]) {
    const response = await fetch(`${server.url}/_test/${action}`, { method: "POST", body: `{"seconds":${day}}` });
    expect(response.ok).toBe(false);
  }
  expect((await synod.get("key"))?.text()).toBe("value");
  const movesTime = /Date\.now = |globalThis\.Date = |Reflect\.set\(globalThis/;
  expect(readFileSync(join(dist, "testing-server.js"), "utf8")).toMatch(movesTime);
  expect(movesTime.test(readFileSync(join(server.dataDir, "runtime/gateway.js"), "utf8"))).toBe(false);
});

it.each([
  ["a deployment from the repository", gatewayEntry],
  ["synod/worker", join(dist, "worker.js")],
])("no request hangs a region of %s", async (_, entry) => {
  const server = await startSingle({ dataDir: null, port: 0, entry });
  onTestFinished(server.stop);
  expect((await fetch(`${server.url}/_local/regions/wnam/hang`, { method: "POST" })).status).toBe(404);
  const hasHangs = (file: string): boolean => /beginHang|withLocalRoutes/.test(readFileSync(file, "utf8"));
  expect([join(dist, "local-server.js"), join(server.dataDir, "runtime/gateway.js")].map(hasHangs)).toEqual([
    true,
    false,
  ]);
});

it("the package's synod start hangs a region", async () => {
  const child = spawn(process.execPath, [join(dist, "synod.js"), "start", "--port", "0", "--json"], { cwd: project });
  onTestFinished(async () => {
    child.kill();
    await once(child, "exit");
  });
  const { url } = JSON.parse(String(await once(child.stdout, "data"))) as { url: string };
  await fetch(`${url}/_local/regions/wnam/hang`, { method: "POST" });
  const decided = await fetch(`${url}/decisions/colour`, { method: "PUT", body: "blue" });
  expect(await decided.json()).toMatchObject({ acceptors: ["enam", "weur"] });
});
