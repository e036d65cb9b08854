/** A Worker that makes and closes a client for each request. `lookups.test.ts` runs it, and responds for Synod. */
import { Synod, type Binding } from "../../../src/client/index.ts";

interface Context {
  waitUntil(work: Promise<unknown>): void;
}

export default {
  async fetch(_request: Request, env: { readonly SYNOD: Binding }, ctx: Context): Promise<Response> {
    const synod = new Synod(env.SYNOD, { timeout: 600, waitUntil: (work) => ctx.waitUntil(work) });
    try {
      const response = await synod.service("web", { maxAge: 0 }).fetch("/", { timeout: 600 });
      return new Response(await response.text());
    } finally {
      synod.close();
    }
  },
};
