/** The Worker that `startSynod` of `synod/testing` runs: `synod/worker`, and two requests that control it. */
import type { Given } from "../defaults.ts";
import synod from "../package.ts";
import { advance } from "./advance.ts";
import { reset, takeOver } from "./objects.ts";

export { Acceptor, Checker, Clock, Replica } from "../package.ts";

takeOver();

export default {
  async fetch(request: Request, env: Given, ctx: ExecutionContext): Promise<Response> {
    const [, action] = /^\/_test\/(advance|reset)$/.exec(new URL(request.url).pathname) ?? [];
    // Web pages send an origin.
    if (action === undefined || request.method !== "POST" || request.headers.has("origin"))
      return synod.fetch(request, env, ctx);
    try {
      const { seconds, wait } = await request.json<{ seconds: number; wait?: number }>();
      await (action === "reset" ? reset() : advance(seconds, { wait }));
      return new Response(null, { status: 204 });
    } catch (error) {
      return new Response((error as Error).message, { status: error instanceof RangeError ? 400 : 500 });
    }
  },
};
