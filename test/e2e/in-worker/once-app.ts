/** A Worker whose requests call `once` with one client at module scope. `once.test.ts` runs it. */
import { Synod } from "../../../src/client/index.ts";

let synod: Synod | undefined;

export default {
  async fetch(request: Request, env: { readonly SYNOD_URL: string }): Promise<Response> {
    // With a real `waitUntil`, the request would end only after 30 s (G56).
    synod ??= new Synod(env.SYNOD_URL, { timeout: 600, waitUntil: () => undefined });
    const [, action, key = ""] = new URL(request.url).pathname.split("/");
    if (action === "call") return Response.json(await synod.once(key, { ttl: 600 }, () => crypto.randomUUID()));
    // Responds while its work runs, so the runtime cancels the call and the renewals of its lock.
    const started = Promise.withResolvers<void>();
    const work = async (): Promise<never> => new Promise(() => started.resolve());
    synod.once(key, { ttl: 600, lockTtl: 5 }, work).catch(started.reject);
    await started.promise;
    return Response.json("left");
  },
};
