/** `synod doctor` against an app with handlers. */
import { describe, expect, it } from "vitest";
import { token } from "../../support/processes/app-worker.ts";
import { useDoctor, type Report } from "../doctor/run.ts";
import { sources, useApp } from "./app.ts";

const doctor = useDoctor();

describe.each(sources)("an app with %s", (source) => {
  const app = useApp(source);
  async function reportWith(fault: string): Promise<Report> {
    await app.ask(`/break/${fault}`);
    return doctor.report(["--url", app.url()], token);
  }

  const faults = {
    Jobs: [
      ["fetch", "Jobs does not answer"],
      ["run", "the call of Jobs failed (run is broken)"],
    ],
    SYNOD_JOBS: [["token", "a job for SYNOD_JOBS has failed"]],
  } as const;

  it.each<readonly [string, string]>(faults[source])("fails if its %s is broken", async (fault, detail) => {
    const { code, failed } = await reportWith(fault);
    expect([code, failed]).toEqual([1, [expect.stringContaining(detail)]]);
  });

  it("[J44] passes, names its regions, and calls none of the app's functions", async () => {
    const { code, failed, findings } = await reportWith("nothing");
    expect([failed, code]).toEqual([[], 0]);
    // On a slow machine, the alarm can be late.
    expect(findings["handlers"]?.detail).toMatch(new RegExp(`^a job reached ${source} |^${source} ran jobs`));
    expect(findings["app-region"]?.detail).toMatch(/^weur serves visitors from here; wnam serves/);
    expect(await app.ask("/seen")).toEqual({ started: [], finished: [], failed: [] });
    expect(await app.client("shop-1").queue(`probe.${source}`).get()).not.toHaveProperty("handler");
  });
});
