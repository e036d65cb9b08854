/** A Worker that calls a service through a binding to a private network. `calls.test.ts` runs it. */
import { Synod, type Binding, type Service } from "../../../src/client/index.ts";
import { callThroughLibraries } from "../../support/http-libraries/callers.ts";

export default {
  async fetch(request: Request, env: { readonly SYNOD: Binding; readonly NETWORK: Binding }): Promise<Response> {
    const serviceIn = (namespace: string): Service =>
      new Synod(env.SYNOD, { namespace, timeout: 600 }).service("payments", { fetch: env.NETWORK, timeout: 600 });
    const { pathname } = new URL(request.url);
    if (pathname === "/libraries")
      return Response.json(await callThroughLibraries(() => serviceIn(crypto.randomUUID())));
    if (pathname === "/body") return serviceIn("shop").fetch(pathname, { method: "PUT", body: request.body });
    return serviceIn("shop").fetch(request);
  },
};
