/** The project of `synod init` lets every route finish, also one that takes no lock. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { clientOf } from "./scenes.ts";
import { startSite } from "./site.ts";

const template = resolve(import.meta.dirname, "../../../../examples/worker/src/index.ts");

/** The template with a route that writes, waits until its visitor has left, and writes again. */
const entry = `
  import app from ${JSON.stringify(template)};
  export { Jobs } from ${JSON.stringify(template)};
  app.post("/two-steps", async (c) => {
    await c.var.synod.put("step", "1");
    while (!c.req.raw.signal.aborted) await scheduler.wait(20);
    await scheduler.wait(500);
    return c.json(await c.var.synod.put("step", "2"));
  });
  export default app;`;

it("a new route of the template finishes after its visitor has left", async () => {
  const project = mkdtempSync(join(tmpdir(), "synod-template-"));
  onTestFinished(() => rmSync(project, { recursive: true, force: true }));
  writeFileSync(join(project, "index.ts"), entry);
  const site = await startSite(join(project, "index.ts"), "embedded");
  onTestFinished(site.stop);
  await using synod = clientOf(site);
  const step = async (): Promise<string | undefined> => (await synod.get("step"))?.text();

  const { leave } = await site.request("/two-steps");
  await expect.poll(step).toBe("1");
  leave();
  await expect.poll(step, { timeout: 25_000 }).toBe("2");
});

it("[J62] the template's cron trigger stores its schedule, although nobody has visited", async () => {
  expect(readFileSync(join(template, "../../wrangler.jsonc"), "utf8")).toMatch(/"triggers": \{ "crons": \["/);
  const site = await startSite(template, "embedded");
  onTestFinished(site.stop);
  // Unlike a request about schedules, this one stores none.
  const hasData = async (): Promise<boolean> =>
    Number((await fetch(`${site.url}/synod/kv`)).headers.get("synod-revision")) > 1;

  expect(await hasData()).toBe(false);
  expect(await site.cron()).toBe("ok");
  await expect.poll(hasData).toBe(true);
});
