/** A Worker with one client at module scope. `library.test.ts` runs it, and answers its client's requests. */
import { Synod } from "../../../src/client/index.ts";

type Env = { readonly SYNOD: { readonly fetch: typeof fetch } };

let env: Env;
const synod = new Synod("http://synod.test", {
  timeout: 600,
  share: true,
  fetch: async (url, init) => env.SYNOD.fetch(url, init),
});

const web = synod.service("web", { maxAge: 0 });

const actions: Readonly<Record<string, (name: string) => Promise<unknown>>> = {
  several: async (name) => Promise.all([1, 2, 3].map(async (at) => synod.put(`${name}/${at}`, ""))),
  instances: async () => (await web.instances()).map(({ instance }) => instance),
  /** Gives up a write that is on its way. */
  async abandon(name) {
    const gone = new AbortController();
    const writing = synod.put(name, "", { signal: gone.signal }).catch(() => "abandoned");
    await synod.get("ready");
    gone.abort();
    return writing;
  },
  /** Responds before its write has ended. */
  async leave(name) {
    synod.put(name, "").catch(() => undefined);
    return synod.get("ready").then(() => "left");
  },
};

export default {
  async fetch(request: Request, given: Env): Promise<Response> {
    env = given;
    const [, action = "", name = ""] = new URL(request.url).pathname.split("/");
    return Response.json(await actions[action]?.(name).catch(String));
  },
};
