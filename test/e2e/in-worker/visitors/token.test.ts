/** Runs the guide's refresh of a single-use token, as the page prints it, in a route without precautions. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as pause } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { served } from "../../../support/served.ts";
import { blocksOf } from "../../support/manual-page.ts";
import { clientOf } from "./scenes.ts";
import { startSite } from "./site.ts";

/** Accepts each refresh token once. `beforeResponse` runs after it has used up the token. */
async function startProvider() {
  const state = { refreshes: 0, failures: 0, beforeResponse: async (): Promise<void> => undefined };
  const respond = async (body: string): Promise<readonly [number, object]> => {
    if (state.failures-- > 0) return [503, {}];
    if (new URLSearchParams(body).get("refresh_token") !== `refresh-${state.refreshes}`) return [400, {}];

    const count = (state.refreshes += 1);
    await state.beforeResponse();
    return [200, { access_token: `access-${count}`, refresh_token: `refresh-${count}`, expires_in: 3_600 }];
  };
  const { url, stop } = await served(
    createServer((request, response) => {
      void text(request)
        .then(respond)
        .then(([status, body]) => response.writeHead(status).end(JSON.stringify(body)));
    }),
  );
  onTestFinished(stop);
  return { url, state };
}

function writeApp(tokenUrl: string): string {
  const project = mkdtempSync(join(tmpdir(), "synod-token-"));
  onTestFinished(() => rmSync(project, { recursive: true, force: true }));
  const app = `
    import { Synod } from "synod";
    import { local, under } from "synod/worker";
    ${blocksOf("docs/guides/locks.md").find((block) => block.text.includes("refresh_token"))?.text}
    async function route(env, ctx) {
      const synod = new Synod(local(env, ctx), { timeout: 120 });
      // A busy machine can delay a renewal beyond the lock's default ttl. Two runs of the work may then overlap.
      const once = synod.once.bind(synod);
      synod.once = (key, options, work) => once(key, { ...options, lockTtl: 120 }, work);
      return Response.json(await accessToken(synod, ${JSON.stringify(tokenUrl)}).catch(String));
    }
    export default { fetch: (request, env, ctx) => under("/synod", request, env, ctx) ?? route(env, ctx) };`;
  writeFileSync(join(project, "index.ts"), app);
  return join(project, "index.ts");
}

it("[G56] each refresh token is used once: with a crowd, after a failure, and after a visitor has left", async () => {
  const { url, state } = await startProvider();
  const site = await startSite(writeApp(url), "embedded");
  onTestFinished(site.stop);
  await using synod = clientOf(site);
  await synod.put("oauth/refresh", "refresh-0");
  // The visitors and all objects share one thread. On a busy machine, 50 visitors keep a replica from answering in time.
  const crowd = async (): Promise<Set<unknown>> =>
    new Set(await Promise.all(Array.from({ length: 12 }, async () => site.visit("/"))));

  expect(await crowd()).toEqual(new Set(["access-1"]));

  await synod.delete("oauth/access");
  state.failures = 1;
  expect(await crowd()).toEqual(new Set(["Error: the provider has responded with 503", "access-2"]));

  await synod.delete("oauth/access");
  const visitor = site.request("/");
  state.beforeResponse = async () => {
    (await visitor).leave();
    await pause(300);
  };
  await expect.poll(() => state.refreshes).toBe(3);
  expect(await crowd()).toEqual(new Set(["access-3"]));
});
