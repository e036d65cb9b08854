/** Counts the rows that the project of `synod init` writes in a day without visitors, in the real runtime. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { build } from "esbuild";
import { expect, it, onTestFinished } from "vitest";
import { Synod } from "../../../src/client/index.ts";
import { withConsole } from "../../../src/launcher/console.ts";
import { startSingle } from "../../../src/launcher/single.ts";
import { Counted } from "../../support/cost/counted.ts";
import { difference, rowsWrittenIn, type Counts } from "../../support/cost/counts.ts";

const root = resolve(import.meta.dirname, "../../..");
const dayMs = 86_400_000;
const read = (file: string): string => readFileSync(join(root, "examples/worker", file), "utf8");
const cronMs = 60_000 * Number(/"crons": \["\*\/(\d+) \* \* \* \*"\]/.exec(read("wrangler.jsonc"))?.[1]);
const mostRows = Number(/writes under ([\d,]+) rows a day/.exec(read("README.md"))?.[1]?.replace(",", ""));

/** The project's `Jobs` with the counting objects. Their clock is ahead of the runtime's, so the test rings their alarms. */
const contents = `
  import counting, { Replica as Counting } from "./test/support/cost/worker/entry.ts";
  import app from "./examples/worker/src/index.ts";
  import { complete } from "./workers/defaults.ts";
  export * from "./test/support/cost/worker/entry.ts";
  export { Jobs } from "./examples/worker/src/index.ts";
  export class Replica extends Counting {
    constructor(ctx, env) { super(ctx, complete(env, ctx.exports)); }
    evict() { this.ctx.abort(); }
    async ring() {
      // The platform removes an alarm for free when it rings.
      await Object.getPrototypeOf(this.ctx.storage).deleteAlarm.call(this.ctx.storage);
      await this.alarm();
    }
  }
  export default {
    async fetch(request, env, ctx) {
      const [, action, region] = new URL(request.url).pathname.split("/");
      if (action === "ring") await env.REPLICA.getByName("default/" + region).ring();
      else if (action === "cron") await app.scheduled(null, env, ctx);
      else if (action === "evict") await env.REPLICA.getByName("default/" + region).evict().catch(() => {});
      else return counting.fetch(request, complete(env, ctx.exports), ctx);
      return new Response(null);
    },
  };`;

it("with its cron trigger, the idle project writes as few rows as its README says", { timeout: 900_000 }, async () => {
  const directory = mkdtempSync(join(tmpdir(), "synod-idle-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const entry = join(directory, "entry.js");
  await build({
    stdin: { contents, resolveDir: root },
    outfile: entry,
    bundle: true,
    format: "esm",
    external: ["cloudflare:*", "node:*"],
    alias: { synod: join(root, "src/client/index.ts"), "synod/worker": join(root, "workers/package.ts") },
    plugins: [withConsole],
  });
  const counted = new Counted(await startSingle({ dataDir: join(directory, "data"), port: 0, entry }), 1200);
  onTestFinished(async () => counted.single.stop());
  const synod = new Synod(counted.url, { timeout: 120 });

  let aheadMs = 0;
  const forwardTo = async (at: number): Promise<void> => {
    const ms = Math.max(0, at - Date.now() - aheadMs);
    aheadMs += ms;
    // Cloudflare evicts an object that is idle for 10 s.
    if (ms > 10_000) for (const region of ["wnam", "enam", "weur"]) await fetch(`${counted.url}/evict/${region}`);
    await counted.forward(ms);
  };
  const midnight = (Math.floor(Date.now() / dayMs) + 2) * dayMs;
  await forwardTo(midnight);
  await expect.poll(async () => (await fetch(`${counted.url}/schedules`)).text()).toContain('"report"');

  /** Rings the alarms that are due until `end`. @returns the rows written since `before`. */
  async function rowsUntil(end: number, before: Counts): Promise<number> {
    for (;;) {
      const rows = rowsWrittenIn(difference(await counted.quiet(), before));
      expect(rows).toBeLessThan(mostRows);
      const alarms = (await counted.weigh("default")).map(({ region, alarmAt }) => ({
        region,
        at: alarmAt ?? Infinity,
      }));
      const [next] = alarms.toSorted((a, b) => a.at - b.at);
      if (next === undefined || next.at > end) return rows;
      await forwardTo(next.at);
      await fetch(`${counted.url}/ring/${next.region}`);
    }
  }

  const scheduleRows = await rowsUntil(midnight + dayMs, await counted.quiet());

  // Each run of the trigger finds the objects asleep, so a few runs stand for those of a day.
  const runs = 4;
  let cronRows = 0;
  for (let run = 1; run <= runs; run += 1) {
    const at = midnight + dayMs + run * cronMs;
    await forwardTo(at);
    const before = await counted.quiet();
    expect((await fetch(`${counted.url}/cron`)).status).toBe(200);
    cronRows += await rowsUntil(at + cronMs, before);
  }
  const dayRows = scheduleRows + (cronRows / runs) * (dayMs / cronMs);
  expect(dayRows).toBeLessThan(mostRows);
  expect(dayRows, "the README's bound is close").toBeGreaterThan(mostRows / 2);
  expect(await synod.schedule("report").get()).toMatchObject({ started: 1 });
  expect(await synod.get("last-report")).not.toBeNull();
});
