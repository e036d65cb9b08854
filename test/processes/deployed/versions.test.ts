/** An app and its Synod are deployed separately, so one of them may still be of 0.4.0. Both use their package's bundle. */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { convertV4MiniflareOptions, Miniflare } from "miniflare";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { bundleWorkerModule } from "../../../scripts/package/bundles.ts";
import { Synod } from "../../../src/client/index.ts";
import { checkoutOf, isMissingRelease } from "../../released/checkout.ts";
import { durableObjects, token, workerOf } from "../../support/processes/app-worker.ts";

const release = await checkoutOf("0.4.0").catch((error: unknown) => {
  if (!isMissingRelease(error)) throw error;
});

const appWith = (module: string, options: string): string => `
  import { jobs } from "./${module}";
  export default {};
  export const Jobs = jobs({
    async mail(job) {
      if (job.attempt === 1) throw Object.assign(new Error("busy"), { after: 1 });
      await job.store.put("sent", job.data);
      return "sent";
    },
    broken() {
      throw Object.assign(new Error("no mailbox"), { retry: false });
    },
  }, ${options});`;

const optionsFor = {
  "a service binding": "{ synod: (env) => ({ binding: env.SYNOD, token: env.SYNOD_TOKEN }) }",
  "its objects": "{}",
};
const objectsOfServer = Object.fromEntries(
  Object.entries(durableObjects).map(([name, one]) => [name, { ...one, scriptName: "server" }]),
);

describe.skipIf(release === undefined)("an app's handlers", { tags: ["long"] }, () => {
  let directory: string;
  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "synod-versions-"));
    await promisify(execFile)(process.execPath, ["scripts/console.ts"], { cwd: String(release) });
    await bundleWorkerModule(join(directory, "0.4.0.js"), join(String(release), "workers/package.ts"));
    await bundleWorkerModule(join(directory, "worker.js"));
    await bundleWorkerModule(join(directory, "jobs.js"), "workers/jobs.ts");
  });
  afterAll(() => rmSync(directory, { recursive: true, force: true }));

  it.for([
    ["0.4.0.js", "worker.js", "a service binding"],
    ["jobs.js", "0.4.0.js", "a service binding"],
    ["worker.js", "worker.js", "its objects"],
  ] as const)("from %s run the jobs of the server %s, and reach it by %s", async ([module, server, way], test) => {
    const entry = join(directory, "app.js");
    writeFileSync(entry, appWith(module, optionsFor[way]));
    const workers = [
      {
        ...(await workerOf("server", join(directory, server), false)),
        durableObjects,
        serviceBindings: { SYNOD_JOBS: { name: "app", entrypoint: "Jobs" } },
      },
      {
        ...(await workerOf("app", entry, false)),
        ...(way === "its objects" ? { durableObjects: objectsOfServer } : { serviceBindings: { SYNOD: "server" } }),
      },
    ];
    const miniflare = new Miniflare({
      ...convertV4MiniflareOptions({ workers, host: "127.0.0.1", port: 0, cf: false }),
      handleStructuredLogs: () => undefined,
      telemetry: { enabled: false },
    });
    test.onTestFinished(async () => miniflare.dispose());
    const synod = new Synod((await miniflare.ready).origin, { token, timeout: 120 });
    const ended = async (queue: string): Promise<unknown> =>
      synod.job((await synod.enqueue(queue, "hello")).id, { wait: 60 });

    expect(await ended("mail")).toMatchObject({ state: "done", result: "sent", errors: [{ message: "busy" }] });
    expect((await synod.get("sent"))?.text()).toBe("hello");
    expect(await ended("broken")).toMatchObject({ state: "dead", errors: [{ message: "no mailbox" }] });
  });
});
