/** A separate Synod that is bound to the handlers of two apps. */
import { fileURLToPath } from "node:url";
import { convertV4MiniflareOptions, Miniflare } from "miniflare";
import { expect, it, onTestFinished } from "vitest";
import { Synod } from "../../../src/client/index.ts";
import { durableObjects, token, workerOf } from "../../support/processes/app-worker.ts";

const entry = fileURLToPath(new URL("../../support/strict/worker/two-apps.ts", import.meta.url));
const worker = await workerOf("synod", entry, true);

const logged: string[] = [];

/** @param apps the exports of `two-apps.ts`, by the name of their binding. @returns Synod's address. */
async function startWith(apps: Readonly<Record<string, string>>): Promise<string> {
  const toApps = Object.entries(apps).map(([binding, entrypoint]) => [binding, { name: "synod", entrypoint }] as const);
  const workers = [{ ...worker, durableObjects, serviceBindings: { SYNOD: "synod", ...Object.fromEntries(toApps) } }];
  const miniflare = new Miniflare({
    ...convertV4MiniflareOptions({ workers, host: "127.0.0.1", port: 0, cf: false }),
    handleStructuredLogs: ({ message }) => void logged.push(message),
    telemetry: { enabled: false },
  });
  onTestFinished(async () => miniflare.dispose());
  return (await miniflare.ready).origin;
}

async function listAs(secret: string, url: string): Promise<unknown> {
  return (await fetch(url, { headers: { authorization: `Bearer ${secret}` } })).json();
}

async function resultOf(url: string, namespace: string, queue: string): Promise<unknown> {
  const synod = new Synod(url, { token, namespace, timeout: 120 });
  return (await synod.job((await synod.enqueue(queue, {})).id, { wait: 60 })).result;
}

it("[J44] no app gets a queue that two apps declare, and the log and /attention say why", async () => {
  const url = await startWith({ SYNOD_JOBS_STAGING: "Staging", SYNOD_JOBS_PRODUCTION: "Production" });
  const shop = new Synod(url, { token, namespace: "shop-1", timeout: 120 });
  const { id } = await shop.enqueue("mail", {});
  expect(await resultOf(url, "shop-1", "report")).toBe("production");

  const cause = "SYNOD_JOBS_PRODUCTION and SYNOD_JOBS_STAGING declare the queue mail, so none of them gets its jobs";
  expect(await shop.job(id, { wait: 1 })).toMatchObject({ state: "waiting", attempts: 0 });
  expect(await listAs(token, `${url}/ns/shop-1/attention`)).toHaveProperty(
    "items.0.message",
    expect.stringContaining(cause),
  );
  expect(logged.join()).toContain(cause);
});

it("[J44] apps get the same queue in different namespaces, also while another app does not answer", async () => {
  const url = await startWith({ SYNOD_JOBS: "Production", SYNOD_JOBS_BLOG: "Blog", SYNOD_JOBS_BROKEN: "Broken" });
  expect([await resultOf(url, "default", "mail"), await resultOf(url, "blog", "mail")]).toEqual(["production", "blog"]);
  expect(await listAs(token, `${url}/queues`)).not.toHaveProperty("sharedQueues");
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
