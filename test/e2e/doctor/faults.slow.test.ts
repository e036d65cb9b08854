/** `synod doctor` against the strict mode. Faults that concern different checks share a run, and the runs wait side by side. */
import { createServer } from "node:http";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, type TestContext } from "vitest";
import { startStrict, type Strict, type StrictOptions } from "../../support/strict/launcher.ts";
import { documented } from "../../support/strict/switches.ts";
import { served } from "../../support/served.ts";
import { startTarget, useDoctor, type Report } from "./run.ts";

const doctor = useDoctor();
let target: Awaited<ReturnType<typeof startTarget>>;
beforeAll(async () => void (target = await startTarget()));
afterAll(async () => target.stop());

async function started({ onTestFinished }: TestContext, options: StrictOptions): Promise<Strict> {
  const strict = await startStrict(options);
  onTestFinished(strict.stop);
  return strict;
}

const examine = async ({ url }: Strict, ...args: readonly string[]): Promise<Report> =>
  doctor.report(["--url", url, "--target", target.url, ...args]);

const finding = (result: string, detail: RegExp): object => ({
  result,
  detail: expect.stringMatching(detail) as unknown,
  ...(["failed", "warning"].includes(result) && { advice: expect.stringMatching(/\.$/) as unknown }),
});

describe("synod doctor", { concurrent: true, timeout: 400_000 }, () => {
  it("passes within the documented limits and despite evictions, with the API token only", async (test) => {
    const token = "the-api-token-of-this-deployment";
    const code = { "with-token": join(import.meta.dirname, "../../support/strict/worker/with-token.ts") };
    const strict = await started(test, { code, switches: { ...documented, versions: { "*": "with-token" } } });
    const args = ["--url", strict.url, "--target", `${target.url}/?token=${token}`];
    const refused = await doctor.report(args, "another-token");
    expect(refused).toMatchObject({ code: 2, findings: { connection: finding("failed", /unauthorized/) } });
    const report = await doctor.report(args, token);
    expect(report).toMatchObject({
      code: 0,
      failed: [],
      findings: { "data-centres": finding("ok", /^wnam in \w+, enam in/) },
    });
    expect(refused.stdout + report.stdout).not.toMatch(/-token/);
    expect((await strict.report()).refused).toEqual([]);

    await strict.set({ evictEveryMs: 1_000 });
    expect((await doctor.report(args, token)).failed).toEqual([]);
    expect((await strict.report()).evictions).toBeGreaterThan(0);
  });

  it("explains a spending limit, and Cloudflare's page for too many requests", async (test) => {
    const accountError = "Exceeded the account's spending cap for Durable Objects.";
    const { findings } = await examine(await started(test, { switches: { accountError } }), "--timeout", "30");
    expect(findings["regions"]).toMatchObject({
      ...finding("failed", /its spending limit for Durable Objects stops all calls until you raise it/),
      advice: expect.stringContaining("Cloudflare's dashboard") as unknown,
    });
    const edge = await served(createServer((_, response) => response.writeHead(429).end("error code: 1027")));
    test.onTestFinished(edge.stop);
    const refused = await doctor.report(["--url", edge.url, "--timeout", "10"]);
    expect(refused.findings["connection"]?.advice).toContain("the free plan's 100,000 requests");
  });

  it("reports a shared data centre, a slow region, a wrong clock, late alarms and a target in the same zone", async (test) => {
    const switches = {
      ...documented,
      dataCentres: { wnam: "SJC", enam: "SJC", weur: "AMS" },
      delayMs: { "clock weur": 650 },
      clockOffsetMs: { enam: 60_000 },
      alarmLateMs: { "replica weur": 2_500 },
      sameZone: [target.url],
    };
    expect(await examine(await started(test, { switches }))).toMatchObject({
      code: 1,
      findings: {
        "data-centres": finding("failed", /wnam, enam share the data centre SJC/),
        "round-trips": finding("warning", /weur \d{3,} ms/),
        time: finding("warning", /differ by more than 25 ms: enam is \d{5} ± \d+ ms ahead of wnam/),
        clock: finding("failed", /^the clock in enam is (59|60)\.\d s ahead/),
        alarm: finding("warning", /([2-9]|\d\d)\.\d s in weur/),
        push: finding("failed", /error 1042/),
        "health-check": finding("failed", /error 1042/),
      },
    });
  });

  it("reports alarms that fail until they are given up", async (test) => {
    const switches = { failingAlarms: ["replica enam", "checker", "standby"], alarmRetryMs: 10 };
    const strict = await started(test, { switches });
    expect(await examine(strict, "--timeout", "30")).toMatchObject({
      code: 1,
      findings: {
        alarm: finding("failed", /^no alarm ran in enam within/),
        "health-check": finding("failed", /no result/),
      },
    });
    expect((await strict.report()).alarmsGivenUp).toContain("replica enam synod-doctor");
  });

  it("reports a hung replica, and the loss of the majority", async (test) => {
    const strict = await started(test, { switches: { hung: ["replica enam"] } });
    expect(await examine(strict, "--timeout", "150")).toMatchObject({
      code: 1,
      failed: ["regions: the replica in enam does not answer"],
      findings: { push: { result: "ok" }, snapshot: finding("ok", /in weur loaded a snapshot/) },
    });
    await strict.set({ hung: ["acceptor enam", "acceptor weur"] });
    expect(await examine(strict, "--timeout", "10")).toMatchObject({
      code: 1,
      findings: {
        "write-and-read": finding("failed", /no-quorum|deadline/),
        regions: finding("failed", /acceptor in enam does not answer; the acceptor in weur/),
        lock: finding("skipped", /successful write/),
        "clean-up": finding("warning", /DELETE \/leases/),
      },
    });
  });
});
