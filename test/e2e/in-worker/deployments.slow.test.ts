/** An existing Worker with the guide's configuration under `wrangler dev`. Saving its file is a deployment. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { until, userEnvironment, whileServing } from "../../../scripts/package/new-project.ts";
import { Synod } from "../../../src/client/index.ts";
import { devArguments, entriesFor, findInGuide } from "../../support/worker-guide.ts";

const root = resolve(import.meta.dirname, "../../..");

function configFor(date: string): object {
  const paths = JSON.parse(findInGuide(/"run_worker_first": (\[.*?\])/)) as readonly string[];
  return {
    ...entriesFor(date),
    name: "app",
    main: "index.js",
    assets: {
      directory: "public",
      not_found_handling: "single-page-application",
      run_worker_first: [...paths, "/api/*"],
    },
    alias: { synod: join(root, "src/client/index.ts"), "synod/worker": join(root, "workers/package.ts") },
  };
}

const appWith = (plans: string): string => `
  import { Synod } from "synod";
  import { jobs, local, under } from "synod/worker";
  export { Acceptor, Checker, Clock, Replica } from "synod/worker";
  export const Jobs = jobs({ charge: () => "charged", ship: () => "shipped", report: () => null }, { ${plans} });
  export default {
    async fetch(request, env, ctx) {
      const { pathname } = new URL(request.url);
      if (pathname === "/api/version") return new Response(${JSON.stringify(plans)});
      if (pathname === "/api/declared") return ctx.exports.Jobs.fetch(request.url);
      if (pathname !== "/api/order") return under("/synod", request, env, ctx);
      return new Response((await new Synod(local(env, ctx), { timeout: 120 }).workflow("order").start()).id);
    },
  };`;

const order = (queue: string): string =>
  `workflows: { order: { steps: { wait: { event: "go" }, last: { queue: "${queue}", after: ["wait"] } } } }`;
const often = '{ every: 2, job: { queue: "report" } }';
const first = `${order("charge")}, schedules: { report: ${often} }`;
const wrong = `${order("charge")}, schedules: { report: { ...${often}, zone: "Europe/Berln" }, big: { every: 1n } }`;

function projectFor(date: string): string {
  const project = mkdtempSync(join(tmpdir(), "synod-deployments-"));
  onTestFinished(() => rmSync(project, { recursive: true, force: true, maxRetries: 5 }));
  const wrangler = `"${process.execPath}" "${join(root, "node_modules/wrangler/bin/wrangler.js")}"`;
  const scripts = { dev: `${wrangler} ${devArguments}` };
  mkdirSync(join(project, "public"));
  writeFileSync(join(project, "public/index.html"), "the app");
  writeFileSync(join(project, "package.json"), JSON.stringify({ scripts }));
  writeFileSync(join(project, "wrangler.json"), JSON.stringify(configFor(date)));
  writeFileSync(join(project, "index.js"), appWith(first));
  return project;
}

it.each([findInGuide(/`compatibility_date` if it is (\S+) or later/), "2026-10-01"])(
  "[J62] with the date %s, Synod follows the code through changes and a rollback",
  { timeout: 900_000 },
  async (date) => {
    const project = projectFor(date);
    await whileServing(project, userEnvironment(project), async (url) => {
      const synod = new Synod(`${url}/synod`, { timeout: 120 });
      const text = async (path: string, init?: RequestInit): Promise<string> => (await fetch(url + path, init)).text();
      const deploy = async (plans: string): Promise<void> => {
        writeFileSync(join(project, "index.js"), appWith(plans));
        await until("the new version", async () => (await text("/api/version").catch(String)) === plans);
      };
      const schedules = async (): Promise<unknown> => (await text("/synod/schedules")).match(/(?<="schedule":")\w+/g);
      const resultOf = async (id: string): Promise<unknown> => {
        await synod.run(id).send("go");
        return (await synod.run(id).ended()).steps["last"]?.result;
      };

      const started = await text("/api/order");
      await expect.poll(async () => (await synod.queue("report").get()).jobs.done).toBeGreaterThan(0);
      await synod.schedule("own").put({ cron: "@yearly", zone: "UTC", job: { queue: "report" } });
      expect(await text("/synod", { headers: { accept: "text/html" } })).toContain("?console=");
      expect(await text("/synod/status")).not.toContain("compatibility_flags");
      expect((await fetch(`${url}/api/declared`)).headers.get("cache-control")).toBe("no-store");

      await deploy(`${order("charge")}, schedules: { digest: ${often} }`);
      await expect.poll(schedules).toEqual(["digest", "own"]);
      await expect.poll(async () => (await synod.schedule("digest").get()).started).toBeGreaterThan(0);

      await deploy(order("ship"));
      await expect.poll(schedules).toEqual(["own"]);
      await expect.poll(async () => resultOf(await text("/api/order"))).toBe("shipped");
      expect(await resultOf(started)).toBe("charged");

      await deploy(first);
      await expect.poll(schedules).toEqual(["own", "report"]);
      expect(await resultOf(await text("/api/order"))).toBe("charged");

      await deploy(wrong);
      await expect.poll(async () => text("/synod/status")).toMatch(/schedules\.report.+Europe\/Berln.+schedules\.big/);
      expect(await resultOf(await text("/api/order"))).toBe("charged");
      expect(await schedules()).toEqual(["own", "report"]);
    });
  },
);
