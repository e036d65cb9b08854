/** The Worker that `startSynod` of `synod/testing` runs: `synod/worker`, and the requests that control it. */
import { testHeader } from "../../src/support/test-hooks.ts";
import type { Given } from "../defaults.ts";
import synod from "../package.ts";
import { advance } from "./advance.ts";
import { reset, resets, takeOver } from "./objects.ts";
import { changeRegion } from "./outage.ts";

export { Acceptor, Checker, Clock, Replica } from "../package.ts";

takeOver();

export default {
  async fetch(request: Request, env: Given, ctx: ExecutionContext): Promise<Response> {
    const [, action] = /^\/_test\/(advance|reset|hang|resume)$/.exec(new URL(request.url).pathname) ?? [];
    // Web pages send an origin.
    if (action === undefined || request.method !== "POST" || request.headers.has("origin")) {
      const response = await synod.fetch(request, env, ctx);
      const marked = new Response(response.body, response);
      marked.headers.set(testHeader, String(resets()));
      return marked;
    }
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
      return Response.json({ warnings, hasLeftWork });
    } catch (error) {
      return new Response((error as Error).message, { status: error instanceof RangeError ? 400 : 500 });
    }
  },
};
