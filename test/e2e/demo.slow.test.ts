/** `npm start -- --demo`: what it shows, and that it leaves nothing behind. */
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { Synod } from "../../src/client/index.ts";
import type { JobPageJson, RunPageJson } from "../../src/client/json-types.ts";
import { endLaunched, launch, processesNaming } from "../support/processes/launched.ts";

let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "synod-demo-test-"));
  vi.stubEnv("TMPDIR", directory);
});

afterEach(async () => {
  vi.unstubAllEnvs();
  endLaunched();
  await expect.poll(() => processesNaming(directory)).toEqual([]);
  rmSync(directory, { recursive: true, force: true });
});

const stores = (): readonly string[] => readdirSync(directory).filter((name) => name.startsWith("synod-"));

it("fills a temporary store, keeps working, and removes it on Ctrl-C", async () => {
  const token = "the-root-token-of-the-demo";
  vi.stubEnv("SYNOD_TOKEN", token);
  // It belongs to another Synod.
  vi.stubEnv("SYNOD_NAMESPACE", "production");
  const demo = launch("start", "--demo", "--port", "0");
  await expect.poll(() => demo.stdout() + demo.stderr()).toContain("Ctrl-C ends it");
  const url = /console +(http:\S+)\/\n/.exec(demo.stdout())?.[1] ?? expect.fail(demo.stdout());
  expect(stores()).toHaveLength(1);
  const get = async (path: string): Promise<unknown> =>
    (await fetch(url + path, { headers: { authorization: `Bearer ${token}` } })).json();
  const synod = new Synod(url, { token });
  onTestFinished(() => synod.close());

  expect(await get("/kv?separator=/&prefix=config/")).toMatchObject({ folders: { length: 3 }, keys: { length: 1 } });
  expect(await get("/services?counts=true&prefix=pa")).toMatchObject({
    services: [{ health: { passing: 1, critical: 1 } }],
  });
  expect(await get("/v1/health/state/critical")).toMatchObject([
    { Output: expect.stringContaining("database") as string },
  ]);
  await expect
    .poll(() => get("/locks"))
    .toMatchObject({ locks: [{ holder: { owner: expect.stringContaining(" on ") as string }, waiting: 2 }] });
  await expect.poll(() => get("/elections")).toMatchObject({ elections: [{ name: "scheduler", waiting: 2 }] });
  expect(await get("/schedules")).toMatchObject({ schedules: { length: 2 } });

  const [dead] = ((await get("/queues/emails/jobs?state=dead")) as JobPageJson).jobs;
  expect(JSON.stringify(dead)).toContain("a retry sends this invoice");
  await synod.retryJob(dead?.id ?? "");
  await expect.poll(async () => (await synod.job(dead?.id ?? ""))?.state).toBe("done");

  const runs = async (state: "running" | "done") =>
    ((await get(`/workflows/fulfil-order/runs?state=${state}`)) as RunPageJson).runs;
  await expect.poll(() => runs("done"), { interval: 500 }).not.toEqual([]);
  const { steps } = await synod.run((await runs("done"))[0]?.id ?? "").get();
  expect(Object.values(steps).filter((step) => step.skipped === true && step.state === "done")).not.toEqual([]);
  await expect.poll(async () => (await runs("running")).length).toBe(2);

  demo.process.kill("SIGINT");
  expect({ code: await demo.exit, errors: demo.stderr(), left: stores() }).toEqual({ code: 0, errors: "", left: [] });
});

it("removes the store if it is ended before it is filled", async () => {
  const demo = launch("start", "--demo", "--port", "0");
  await expect.poll(stores).toHaveLength(1);
  demo.process.kill("SIGINT");
  expect({ code: await demo.exit, errors: demo.stderr(), left: stores() }).toEqual({ code: 0, errors: "", left: [] });
});

it("names the store with --json, and removes it also after SIGKILL", async () => {
  const demo = launch("start", "--demo", "--port", "0", "--json");
  await expect.poll(() => demo.stdout() + demo.stderr()).toContain("\n");
  expect(JSON.parse(demo.stdout())).toMatchObject({ data: join(directory, stores()[0] ?? "") });
  demo.process.kill("SIGKILL");
  await expect.poll(stores).toEqual([]);
});

it("refuses a data directory", async () => {
  const demo = launch("start", "--demo", "--data", join(directory, "synod-data"));
  expect({ code: await demo.exit, left: stores() }).toEqual({ code: 2, left: [] });
  expect(demo.stderr()).toContain("--demo uses a temporary directory");
});
