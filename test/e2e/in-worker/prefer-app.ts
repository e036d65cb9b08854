/** A Worker that makes a client and a service for each request. `prefer.test.ts` runs it, and responds for Synod. */
import { Synod, type Binding } from "../../../src/client/index.ts";

interface Context {
  waitUntil(work: Promise<unknown>): void;
}

export default {
  async fetch(request: Request, env: { readonly SYNOD: Binding }, ctx: Context): Promise<Response> {
    const synod = new Synod(env.SYNOD, { waitUntil: (work) => ctx.waitUntil(work) });
    const { pathname, searchParams } = new URL(request.url);
    const web = synod.service("web", { prefer: Object.fromEntries(searchParams), maxAge: 600, timeout: 600 });
    try {
      return new Response(pathname === "/pick" ? (await web.pick()).instance : await (await web.fetch("/")).text());
    } finally {
      synod.close();
    }
  },
};
