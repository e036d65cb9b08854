/** What `/monitor` reports about a deployment on virtual time. `test/sim/status/monitor.test.ts` has further incidents. */
import { expect, it, onTestFinished } from "vitest";
import type { StatusJson } from "../../../../../src/client/json-types.ts";
import { sharingLimits } from "../../../../../src/support/limits/sharing.ts";
import { noteFailure } from "../../../../../workers/adapters/exhausted-limits.ts";
import { digestAtOnce } from "../../../../support/gateway/http.ts";
import { setUp } from "../../../backup/operator.ts";
import { first } from "../regions/deployment.ts";
import { Site } from "./monitored-site.ts";
import { incidents, expectVerdict, expectVerdictsOn } from "./incidents.ts";

it.each(incidents.filter(({ isQuick }) => isQuick))("$name", expectVerdictsOn);
it("[Z4] [G58] a poll reports a namespace that was never written, and does not initialize it", async () => {
  onTestFinished(digestAtOnce());
  const site = new Site();
  await expectVerdict(site, await site.createToken("operator", "*"), /^nothing was ever written to the namespace n: /);
  expect(await site.must("GET /ns/n/status")).toMatchObject({ set: { epoch: null } });
});

it("[G58] a full quota is critical for every signal, and ranks above a dead job", async () => {
  onTestFinished(digestAtOnce());
  const site = new Site();
  for (const name of ["a job is dead", "the quota is full"])
    await incidents.find((one) => one.name === name)?.cause(site);
  const shared = { severity: "critical", stopsWrites: true, command: "synod quota --namespace n" };
  const { warnings, warningDetails } = await site.must<StatusJson>("GET /ns/n/status");
  expect(warningDetails).toEqual([{ ...shared, kind: "full-quota", region: null, message: warnings[0] }]);
  expect(await site.must("GET /ns/n/attention")).toMatchObject({
    items: [
      { ...shared, kind: "server", warningKind: "full-quota" },
      { kind: "dead-jobs", severity: "critical" },
    ],
  });
  await expectVerdict(site, null, /are refused/);
});

it("[G58] the status and the list report a write that never ends, before the library gives up the request", async () => {
  const site = new Site();
  await site.must("PUT /ns/n/kv/a", "1");
  site.hang(({ region }) => region === "weur");
  const { fate } = site.deployment;
  site.deployment.fate = (call) => (call.by === "replica" && call.to.namespace === "n" ? "reply-lost" : fate(call));
  await expect(site.must("PUT /ns/n/kv/a", "2")).rejects.toThrow('"status":503');
  for (const route of ["status", "attention"]) {
    const { text, tookMs } = await site.poll(`GET /ns/n/${route}`, null);
    expect(text, route).toContain('"stalled"');
    expect(tookMs, route).toBeLessThan(sharingLimits.attemptMs);
  }
});

it("[G58] the status of an idle namespace costs no round of votes", async () => {
  const site = new Site();
  await site.must("PUT /ns/n/kv/a", "1");
  await site.idle(60_000);
  const ports: string[] = [];
  site.loses = ({ by, to, port }) => by === "replica" && to.namespace === "n" && ports.push(port) < 0;
  await site.must("GET /ns/n/status");
  expect(ports).toEqual([]);
});

it("[G65] a scrape shows one stalled replica of an idle namespace, which is no outage", async () => {
  const site = new Site();
  await site.must("PUT /ns/n/kv/a", "1");
  site.cutOff(({ namespace, region }) => namespace === "n" && region === "weur");
  const { text } = await site.poll("GET /ns/n/metrics?service=web", null);
  expect(text.match(/(?<=^synod_replica_stalled.*region=")\w+(?="\} 1$)/gm)).toEqual(["weur"]);
  expect(text).toMatch(/^synod_needs_operator\S* 0$.*^synod_names_up\S* 1$/ms);
});

it("[G73] scrapes of an idle namespace cost no round of votes, also while a region hangs", async () => {
  const site = new Site();
  await site.must("PUT /ns/n/services/web/web-1", { address: "127.0.0.1", port: 80, ttl: 3600 });
  await site.idle(60_000);
  const ports: string[] = [];
  site.loses = ({ by, to, port }) => by === "replica" && to.namespace === "n" && ports.push(port) < 0;
  for (const hanging of ["", ...first]) {
    site.hang(({ region }) => region === hanging);
    const { text } = await site.poll("GET /ns/n/metrics?election=e&service=web", null);
    expect(text, hanging).toMatch(/^synod_election_candidates\S* 0$.*^synod_service_healthy\S* 1$/ms);
  }
  expect(ports).toEqual([]);
});

it("[G58] the monitor stays quiet if only its first read fails", async () => {
  const site = new Site();
  await site.must("PUT /ns/n/kv/a", "1");
  await site.idle(60_000);
  // A read asks each replica once.
  let reads = 0;
  site.loses = ({ by, to, message }) => {
    if (to.namespace !== "n") return false;
    if (by === "gateway" && message.includes("linearizable")) reads += 1;
    return by !== "gateway" && reads <= first.length;
  };
  expect(await site.must("GET /ns/n/monitor")).toEqual({ reasons: [] });
  expect(reads).toBeGreaterThan(first.length);
});

it("a new deployment stays quiet while one region hangs", async () => {
  const site = new Site();
  site.hang(({ region }) => region === "weur");
  expect(await site.poll("GET /ns/default/monitor", null)).toMatchObject({ status: 200 });
});

it.each([
  ["database or disk is full: SQLITE_FULL", /in n: a write in weur failed .* is full.* for the whole account$/],
  [
    "Exceeded allowed rows written in Durable Objects free tier.",
    /100,000 written rows a day.* change to the paid plan$/,
  ],
])("the platform reports: %s", async (error, reason) => {
  // Other test files share the module that remembers the failure.
  onTestFinished(() => noteFailure("weur", error, -Infinity));
  const site = new Site();
  await site.must("PUT /ns/n/kv/a", "1");
  noteFailure("weur", error, site.deployment.now);
  const { status, text } = await site.deployment.gateway("wnam").send("GET /monitor");
  expect(status).toBe(503);
  expect(JSON.parse(text)).toEqual({ reasons: [expect.stringMatching(reason)] });
  await expectVerdict(site, null);
});

it("an interrupted recovery is reported until it is repeated", async () => {
  const { gateway, http, run, must, loseMajority } = setUp();
  const reasons = async (): Promise<string> => {
    const response = await gateway.fetch(new Request("http://synod.test/ns/ahead/monitor"));
    return response.text();
  };
  await loseMajority();
  expect(await reasons()).toMatch(/lost its data: run `synod recover DIR --namespace ahead`/);
  await run("recover b --yes", ({ url }) => url.includes("/ns/ahead/") && url.includes("/staged/"));
  expect(await reasons()).toMatch(/in ahead: the namespace has new acceptors.*run the interrupted command again/);
  await must("recover b --yes");
  expect(await http("GET ahead/monitor")).toContain('"reasons":[]');
});
