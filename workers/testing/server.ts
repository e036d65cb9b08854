/** The Worker that `startSynod` of `synod/testing` runs: `synod/worker`, and the requests that control it. */
import { testHeader, type TestSkips } from "../../src/support/test-hooks.ts";
import type { Given } from "../defaults.ts";
import synod from "../package.ts";
import { advance } from "./advance.ts";
import { skippedMs } from "./clock.ts";
import { reset, resets, takeOver } from "./objects.ts";
import { changeRegion } from "./outage.ts";

export { Acceptor, Checker, Clock, Replica } from "../package.ts";

takeOver();

/** Adds to Synod's response what a client must know of the test. */
async function passOn(request: Request, env: Given, ctx: ExecutionContext): Promise<Response> {
  const skippedBefore = skippedMs();
  const response = await synod.fetch(request, env, ctx);
  const endsWait = response.status === 404 && request.method === "GET" && /\/decisions\/.*\?wait=/.test(request.url);
  const skips: TestSkips = { skippedBefore, skippedAfter: skippedMs() };
  const body = endsWait ? JSON.stringify({ ...(await response.json<object>()), ...skips }) : response.body;
  const marked = new Response(body, response);
  marked.headers.set(testHeader, String(resets()));
  return marked;
}

export default {
  async fetch(request: Request, env: Given, ctx: ExecutionContext): Promise<Response> {
    const [, action] = /^\/_test\/(advance|reset|hang|resume)$/.exec(new URL(request.url).pathname) ?? [];
    // Web pages send an origin.
    if (action === undefined || request.method !== "POST" || request.headers.has("origin"))
      return passOn(request, env, ctx);
    try {
      const { seconds, wait, now, region } = await request.json<{
        seconds: number;
        wait?: number;
        now?: string;
        region: string;
      }>();
      const warnings: string[] = [];
      if (action === "reset") await reset(now);
      if (action === "hang" || action === "resume")
        await changeRegion(action, region, env, async (path, init) =>
          synod.fetch(new Request(`http://synod${path}`, init), env, ctx),
        );
      const hasLeftWork = action === "advance" && (await advance(seconds, wait, (warning) => warnings.push(warning)));
      return Response.json({ warnings, hasLeftWork, skippedMs: skippedMs() });
    } catch (error) {
      return new Response((error as Error).message, { status: error instanceof RangeError ? 400 : 500 });
    }
  },
};
