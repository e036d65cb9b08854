/** `synod doctor` against a local Synod, which also counts what the run costs. */
import { createServer } from "node:http";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { startCounted, type Counted } from "../../support/cost/counted.ts";
import { difference, requestsIn, rowsReadIn, rowsWrittenIn, workerRequestsIn } from "../../support/cost/counts.ts";
import { dollarsPerMillion, prices } from "../../support/cost/prices.ts";
import { served } from "../../support/served.ts";
import { startTarget, useDoctor } from "./run.ts";

const doctor = useDoctor();
let synod: Counted;
let target: Awaited<ReturnType<typeof startTarget>>;
beforeAll(async () => {
  [synod, target] = await Promise.all([startCounted(join(doctor.directory, "data")), startTarget()]);
});
afterAll(async () => {
  await Promise.all([synod.single.stop(), target.stop()]);
});

const get = async (path: string): Promise<unknown> => (await fetch(synod.url + path)).json();

/** The leases of one or two seconds end by themselves. */
async function expectNothingLeft(): Promise<void> {
  const left = async (): Promise<unknown> =>
    Promise.all(["kv", "services", "leases", "queues/doctor"].map(async (path) => get(`/ns/synod-doctor/${path}`)));
  await expect
    .poll(left, { timeout: 60_000, interval: 500 })
    .toMatchObject([
      { keys: [] },
      { services: [] },
      { leases: [] },
      expect.not.objectContaining({ push: expect.anything() as unknown }),
    ]);
}

it("finds nothing wrong, leaves nothing behind, and costs less than a cent", async () => {
  const before = (await synod.reading()).counts;
  const url = `${target.url.replace("//", "//user:pa%24%24word@")}/hook?key=query-secret`;
  const { code, findings, failed, requests, stdout } = await doctor.report(["--url", synod.url, "--target", url]);
  const counts = difference((await synod.reading()).counts, before);
  expect([failed, code]).toEqual([[], 0]);
  expect(Object.keys(findings).toSorted().join(" ")).toBe(
    "alarm clean-up clock connection data-centres health-check lock lookup proposal push regions round-trips snapshot stream time versions write-and-read",
  );
  expect(Object.keys(findings).slice(1, 4)).toEqual(["proposal", "lookup", "time"]);
  expect(findings["proposal"]?.detail).toMatch(/^two rivals got one value in \d+ ms$/);
  expect(findings["lookup"]?.detail).toMatch(/^a registered instance was found in \d+ ms$/);
  expect(findings["time"]?.detail).toMatch(/^the time arrived in \d+ ms; the regions agree within 25 ms/);
  // The other checks have a warning on a slow machine.
  for (const check of ["data-centres", "versions", "snapshot", "stream", "push", "health-check", "clean-up"]) {
    expect(findings[check]).toMatchObject({ result: "ok" });
  }
  expect(findings["snapshot"]?.detail).toContain("has the digest of");
  expect(findings["alarm"]?.detail).toMatch(/^late by .* in wnam, .* in enam, .* in weur$/);
  const authorization = `Basic ${btoa("user:pa$$word")}`;
  expect(target.received).toEqual(
    expect.arrayContaining(["POST", "GET"].map((method) => `${method} /hook?key=query-secret ${authorization}`)),
  );
  expect(stdout).not.toMatch(/secret|word/);

  expect(workerRequestsIn(counts)).toBeLessThanOrEqual(requests);
  // Three acceptors, replicas and clocks, a Checker and its two standbys, each awake for two whole minutes.
  const awakeDollars = (12 * 120 * 0.128 * prices.awakeGbSeconds) / 1e6;
  const dollars = dollarsPerMillion(counts, 1) / 1e6 + awakeDollars;
  const [calls, written, read] = [requestsIn(counts), rowsWrittenIn(counts), rowsReadIn(counts)];
  console.log(`${requests} requests, ${calls} calls, ${written} rows written, ${read} read: $${dollars.toFixed(4)}`);
  expect(dollars).toBeLessThan(0.01);

  await expectNothingLeft();
  for (const namespace of ["default", "mine"]) {
    expect(await get(`/ns/${namespace}/status`)).toMatchObject({
      acceptors: Array<unknown>(3).fill({ identity: "empty" }),
    });
  }
}, 200_000);

it("prints advice for a target that refuses, and neither its secrets nor its response", async () => {
  const url = `${target.url}/refusing/path-secret?key=query-secret`;
  const { code, stdout } = await doctor.start(["--url", synod.url, "--target", url]).ended;
  expect(stdout).toMatch(/^warning +push +the POST of a job got the status 403\n +Pass a URL that answers/m);
  expect(stdout).toMatch(/^warning +health-check +the GET of a health check got the status 403$/m);
  expect(stdout).toMatch(/^0 failed, \d with a warning, 0 skipped, \d+ ok; \d+ requests in /m);
  expect([stdout.includes("secret"), code]).toEqual([false, 0]);
}, 200_000);

it("cleans up when it is interrupted", async () => {
  const { child, ended } = doctor.start(["--url", synod.url, "--target", `${target.url}/silent`]);
  await expect.poll(() => target.received, { timeout: 100_000 }).toContain("POST /silent ");
  child.kill("SIGINT");
  expect(await ended).toMatchObject({
    code: 130,
    stdout: expect.stringMatching(/^ok +clean-up.*\n\ninterrupted: /m) as unknown,
  });
  await expectNothingLeft();
}, 200_000);

it("moves on to a new namespace when the log of earlier runs is long, but only once", async (test) => {
  // Only the status of the doctor's namespaces is altered. A redirection sends all other requests to Synod.
  const altering = await served(
    createServer(({ url = "" }, response) => {
      if (!/^\/ns\/synod-doctor(-\d+)?\/status$/.test(url))
        return void response.writeHead(307, { location: synod.url + url }).end();
      void get(url).then((status) => response.end(JSON.stringify(status).replace(/"applied":\d+/, '"applied":2001')));
    }),
  );
  test.onTestFinished(altering.stop);
  expect(await doctor.report(["--url", altering.url])).toMatchObject({
    code: 0,
    namespace: "synod-doctor-2",
    findings: { snapshot: { result: "ok" }, push: { result: "skipped" }, "health-check": { result: "skipped" } },
  });
}, 200_000);

it("the request for a reload leaves the replicas of other namespaces alone", async () => {
  await fetch(`${synod.url}/ns/other/kv/a`, { method: "PUT", body: "1" });
  const reload = async (region: string): Promise<number> => {
    const init = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify({ region }) };
    return (await fetch(`${synod.url}/ns/other/doctor/reload`, init)).status;
  };
  expect([await reload("wnam"), await reload("oc")]).toEqual([200, 400]);
  expect(JSON.stringify(await get("/ns/other/status"))).not.toContain("requested");
});

it("tells a wrong address from a wrong command line, and prints no credentials", async () => {
  const closed = await served(createServer());
  await closed.stop();
  const [away, foreign, withPath, withoutPath, ...wrong] = await Promise.all([
    doctor.report(["--url", closed.url]),
    doctor.report(["--url", `${target.url}/refusing/path-secret`]),
    doctor.report(["--url", `${synod.url}/kv`]),
    doctor.report(["--url", target.url]),
    ...[
      [],
      ["--url", synod.url.replace("//", "//user:secret@")],
      ["--url", `${synod.url}?token=secret`],
      ["--url", synod.url, "--target", "ftp://user:secret@localhost"],
      ["--url", synod.url, "--timeout", "1"],
    ].map(async (args) => doctor.start(args).ended),
  ]);
  expect(away).toMatchObject({
    code: 3,
    findings: { connection: { result: "failed", advice: "Check the URL, and that Synod runs." } },
  });
  expect(foreign).toMatchObject({ code: 2, findings: { connection: { result: "failed" } } });
  expect(withPath).toMatchObject({
    code: 2,
    findings: {
      connection: {
        advice:
          "Check the path of the URL. Synod inside an app has a path such as /synod, and a separate Synod has none.",
      },
    },
  });
  expect(withoutPath?.findings["connection"]?.advice).toContain("https://my-app.example/synod");
  expect(wrong[2]?.stderr).toContain("the url must have no query or fragment");
  expect(wrong.map(({ code }) => code)).toEqual([2, 2, 2, 2, 2]);
  expect([foreign, ...wrong].map(({ stdout, stderr }) => stdout + stderr).join()).not.toContain("secret");
}, 60_000);
