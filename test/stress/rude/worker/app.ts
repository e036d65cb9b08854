/**
 * An app with Synod inside, and with probes. It serves Synod's API below `/synod`, and passes all other requests to
 * `local`, as the library does. Below `/hasty`, the app itself is rude: it responds while its call still runs.
 */
import * as synod from "../../../../workers/package.ts";
import { probed, withProbes } from "./probes.ts";

export const Acceptor = probed("ACCEPTOR", synod.Acceptor);
export const Checker = probed("CHECKER", synod.Checker);
export const Clock = probed("CLOCK", synod.Clock);
export const Replica = probed("REPLICA", synod.Replica);

export default {
  fetch: withProbes(async (request, env, ctx) => {
    const mounted = synod.under("/synod", request, env, ctx);
    if (mounted !== null) return mounted;

    const { fetch } = synod.local(env, ctx);
    const { url, method, headers, signal } = request;
    const body = method === "GET" ? null : request.body;
    const [, path, afterMs] = /^http:\/\/[^/]+(\/hasty\/(\d+))\//.exec(url) ?? [];
    if (path === undefined) return fetch(url, { method, headers, body, signal });

    // The runtime never frees a WebSocket that the app drops without accepting it, and tells Synod nothing.
    if (headers.has("upgrade")) return fetch(url.replace(path, ""), { method, headers, signal });

    const whole = body === null ? null : await request.arrayBuffer().catch(() => null);
    fetch(url.replace(path, ""), { method, headers, body: whole }).catch(() => undefined);
    await scheduler.wait(Number(afterMs));
    return new Response(null, { status: 204 });
  }),
};
