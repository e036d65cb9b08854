/** `npm run screenshots`: pictures of the web console for the README and the manual, with the data of the demo. */
import { execFile } from "node:child_process";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { fillDemo } from "../src/cli/demo/fill.ts";
import { Synod } from "../src/client/index.ts";
import { localWorker } from "../src/launcher/bundle.ts";
import { startCluster } from "../src/launcher/cluster.ts";
import { startSingle } from "../src/launcher/single.ts";
import { startChromium } from "../test/e2e/console/chromium.ts";

const folder = resolve(import.meta.dirname, "../docs/images");

await using undo = new AsyncDisposableStack();
const browser = undo.use(await startChromium());
// With distances between the regions, the intervals of their clocks differ.
const cluster = await startCluster({ rtt: { "wnam-enam": 60, "enam-weur": 80, "wnam-weur": 140 } });
undo.defer(cluster.stop);
const url = cluster.regions[0]?.url ?? "";
const [synod, demo] = [new Synod(url), new AbortController()];
undo.defer(async () => synod.close());
undo.defer(() => demo.abort());
await fillDemo(synod, demo.signal);
const backup = join(undo.use(mkdtempDisposableSync(join(tmpdir(), "synod-screenshots-"))).path, "backup");
const command = resolve(import.meta.dirname, "../src/cli/main.ts");
await promisify(execFile)(process.execPath, [command, "backup", backup, "--url", url], { env: {} });

const page = await browser.newPage({
  viewport: { width: 1280, height: 1040 },
  timezoneId: "UTC",
  reducedMotion: "reduce",
});
page.setDefaultTimeout(120_000);

async function save(name: string): Promise<void> {
  await page.locator(".loading").first().waitFor({ state: "detached" });
  await page.screenshot({ path: `${folder}/${name}.png` });
  console.log(`wrote docs/images/${name}.png`);
}

const run = await synod
  .workflow("fulfil-order")
  .start({ order: 2026, items: ["lamp", "mug", "chair", "rug", "shelf", "vase", "desk"], express: true });
await page.goto(`${url}/#/runs/${encodeURIComponent(run.id)}?step=reserve`);
await page
  .locator(".graph")
  .getByText(/^[2-6] of 7$/)
  .waitFor();
await page.keyboard.press("r");
await page.locator("tbody .badge.good").first().waitFor();
await save("console-run");

await page.goto(`${url}/#/`);
await page.locator(".region.leader").waitFor();
await save("console-overview");

// Only the server of `npm start` has the switches that hang a region.
const single = await startSingle({ dataDir: null, port: 0, ...localWorker });
undo.defer(single.stop);
await undo.use(new Synod(single.url)).decide("orders/1", "shipped");
await page.setViewportSize({ width: 1280, height: 860 });
await page.goto(`${single.url}/#/decisions`);
await page.getByRole("switch", { name: "Hang wnam" }).click();
await page.getByText("Unreachable").first().waitFor();
await page.getByLabel("Id", { exact: true }).fill("orders/2");
await page.getByLabel("Value", { exact: true }).fill("cancelled");
await page.getByRole("button", { name: "Propose" }).click();
await page.getByText("Your proposal won").waitFor();
await page.getByRole("row", { name: /orders\/2/ }).waitFor();
await save("console-decisions");
