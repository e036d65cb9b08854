/** `synod doctor` against a separate Synod that is bound to the handlers of two apps. */
import { fileURLToPath } from "node:url";
import { convertV4MiniflareOptions, Miniflare } from "miniflare";
import { expect, it, onTestFinished } from "vitest";
import { Synod } from "../../../src/client/index.ts";
import { durableObjects, token, workerOf } from "../../support/processes/app-worker.ts";
import { useDoctor } from "../doctor/run.ts";

const doctor = useDoctor();
const entry = fileURLToPath(new URL("../../strict/worker/two-apps.ts", import.meta.url));
const worker = await workerOf("synod", entry, true);

/** @param apps the exports of `two-apps.ts`, by the name of their binding. @returns Synod's address. */
async function startWith(apps: Readonly<Record<string, string>>): Promise<string> {
  const toApps = Object.entries(apps).map(([binding, entrypoint]) => [binding, { name: "synod", entrypoint }] as const);
  const workers = [{ ...worker, durableObjects, serviceBindings: { SYNOD: "synod", ...Object.fromEntries(toApps) } }];
  const miniflare = new Miniflare({
    ...convertV4MiniflareOptions({ workers, host: "127.0.0.1", port: 0, cf: false }),
    handleStructuredLogs: () => undefined,
    telemetry: { enabled: false },
  });
  onTestFinished(async () => miniflare.dispose());
  return (await miniflare.ready).origin;
}

async function listAs(secret: string, url: string): Promise<unknown> {
  return (await fetch(url, { headers: { authorization: `Bearer ${secret}` } })).json();
}

it("[J44] warns of each queue that two apps declare, and names the app that gets its jobs", async () => {
  const url = await startWith({ SYNOD_JOBS_STAGING: "Staging", SYNOD_JOBS_PRODUCTION: "Production" });
  const shop = new Synod(url, { token, namespace: "shop-1", timeout: 120 });
  const { id } = await shop.enqueue("mail", {});
  expect(await shop.job(id, { wait: 60 })).toMatchObject({ result: "production" });
  await expect.poll(async () => listAs(token, `${url}/namespaces`)).toMatchObject({ namespaces: [{ name: "shop-1" }] });

  const { code, failed, findings } = await doctor.report(["--url", url], token);
  expect([code, failed]).toEqual([0, []]);
  expect(findings["shared-queues"]?.result).toBe("warning");
  // Nobody has written to the namespace `default`.
  expect(findings["shared-queues"]?.detail.split("; ")).toEqual(
    ["default", "shop-1"].map(
      (namespace) =>
        `SYNOD_JOBS_PRODUCTION and SYNOD_JOBS_STAGING declare the queue mail in the namespace ${namespace}, ` +
        "and only SYNOD_JOBS_PRODUCTION gets its jobs",
    ),
  );
});

it("accepts the same queue in different namespaces", async () => {
  const url = await startWith({ SYNOD_JOBS: "Production", SYNOD_JOBS_BLOG: "Blog" });
  const { findings } = await doctor.report(["--url", url], token);
  expect(findings["shared-queues"]).toMatchObject({
    result: "ok",
    detail: "no two apps declare the same queue in default, mine",
  });
});

it("[Z22] the list of queues names a shared queue only to a token that may read it", async () => {
  const url = await startWith({ SYNOD_JOBS_A: "Staging", SYNOD_JOBS_B: "Production" });
  async function listAsReaderOf(queue: string): Promise<unknown> {
    const response = await fetch(`${url}/tokens`, {
      method: "POST",
      headers: { authorization: `Bearer ${token}`, "content-type": "application/json" },
      body: JSON.stringify({ name: queue, rules: [{ ns: "default", on: "jobs", may: ["read"], name: queue }] }),
    });
    const { secret } = (await response.json()) as { readonly secret: string };
    return listAs(secret, `${url}/queues`);
  }

  const mail = { queue: "mail", handlers: ["SYNOD_JOBS_A", "SYNOD_JOBS_B"] };
  expect(await listAsReaderOf("mail")).toMatchObject({ sharedQueues: [mail] });
  expect(await listAsReaderOf("report")).toMatchObject({ sharedQueues: [] });
});

it("claims nothing while an app does not answer", async () => {
  const url = await startWith({ SYNOD_JOBS: "Production", SYNOD_JOBS_BROKEN: "Broken" });
  const { findings } = await doctor.report(["--url", url], token);
  expect(findings["shared-queues"]?.result).toBe("skipped");
});
