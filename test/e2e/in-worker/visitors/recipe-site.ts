/**
 * Runs the manual's recipes for Workers in one app. It lacks the middleware of `synod init` that lets each route finish,
 * so a visitor who leaves really cancels a request.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, afterEach, beforeAll } from "vitest";
import type { Synod } from "../../../../src/client/index.ts";
import { blocksOf } from "../../support/manual-page.ts";
import { clientOf } from "./scenes.ts";
import { startSite, type Site } from "./site.ts";

export const regions = ["wnam", "enam", "weur"] as const;

/** The program of a page that contains this text. */
export function programOf(page: string, text: string): string {
  const block = blocksOf(page).find((one) => one.kind === "ts" && one.text.includes(text));
  if (block === undefined) throw new Error(`${page} has no program with ${text}`);
  return block.text;
}

const source = (path: string): string => JSON.stringify(resolve(import.meta.dirname, "../../../..", path));

const entry = (): string => `
  import { Hono } from "hono";
  import { json, Synod } from "synod";
  import { local, under } from "synod/worker";
  import { Transport } from ${source("src/client/transport/transport.ts")};
  import { allowHangs, hang, resume } from ${source("workers/local/hangs.ts")};
  import { Candidate as Recipe } from "./candidate.ts";

  const app = new Hono();
  app.use(async (c, next) => under("/synod", c.req.raw, c.env, c.executionCtx) ?? next());
  app.use(async (c, next) => {
    c.set("synod", new Synod(local(c.env, c.executionCtx), { near: c.req.raw }));
    await next();
  });

  ${programOf("docs/guides/worker.md", "synod.cached")}
  ${programOf("examples/durable-object-leader.md", '"/candidates"')}
  ${programOf("examples/game-round.md", '"/rounds"')}

  // The rest serves the tests.
  allowHangs();
  app.post("/hang/:region", async (c) => c.json((await hang(c.req.param("region"))) ?? null));
  app.post("/resume/:region", (c) => c.json(resume(c.req.param("region")) ?? null));
  // A visitor who can leave sends a POST.
  app.post("/theme", async (c) => app.fetch(new Request(c.req.url), c.env, c.executionCtx));

  let flagReads = 0;
  const { send } = Transport.prototype;
  Transport.prototype.send = function (request) {
    if (decodeURIComponent(request.path).includes("prefix=flags/")) flagReads += 1;
    return send.call(this, request);
  };
  app.post("/flag-reads", (c) => c.json(flagReads));

  Object.assign(Recipe.prototype, {
    crash() { this.ctx.abort(); },
    async nextAlarm() { return this.ctx.storage.getAlarm(); },
  });
  app.post("/candidate/:name/:method", async (c) =>
    c.json((await exports.Candidate.getByName(c.req.param("name"))[c.req.param("method")]().catch(() => null)) ?? null));
  export default app;`;

export interface RecipeSite {
  readonly site: Site;
  readonly synod: Synod;
}

/** Starts the app for the tests of a file, and resumes its regions after each. */
export function useRecipeSite(): () => RecipeSite {
  let running: RecipeSite;
  beforeAll(async () => {
    const project = mkdtempSync(join(tmpdir(), "synod-recipes-"));
    try {
      writeFileSync(join(project, "index.ts"), entry());
      writeFileSync(join(project, "candidate.ts"), programOf("examples/durable-object-leader.md", "class Candidate"));
      const site = await startSite(join(project, "index.ts"), "embedded", ["Candidate"]);
      running = { site, synod: clientOf(site) };
    } finally {
      rmSync(project, { recursive: true, force: true });
    }
    // A namespace's first write needs all regions.
    await running.synod.put("flags/dark", "true");
  });
  afterEach(async () => {
    for (const region of regions) await running.site.visit(`/resume/${region}`);
  });
  afterAll(async () => {
    running.synod.close();
    await running.site.stop();
  });
  return () => running;
}

export const leaderOf = async (synod: Synod): Promise<string | undefined> =>
  (await synod.electionInfo("poller")).leader?.text();

export const startCandidates = async ({ url }: Site): Promise<string> =>
  (await fetch(`${url}/candidates`, { method: "POST" })).text();
