/** Finds what a request's route declares about its traffic. Limits and tokens need that before the routing. Pure. */
import { TrieRouter } from "hono/router/trie-router";
import { consulTrafficOf } from "../compat/consul/routes.ts";
import { etcdTrafficOf } from "../compat/etcd/routes.ts";
import type { Traffic } from "../context.ts";
import { routerPath } from "../http/routing/dispatch.ts";
import { partsOf } from "../http/routing/paths.ts";
import { routes } from "./routes.ts";

const declared = new TrieRouter<Traffic>();
const renewals = new TrieRouter<true>();
for (const { method, path, traffic, headers } of routes) {
  if (traffic !== undefined) declared.add(method, routerPath(path), traffic);
  if (headers?.includes("Synod-Renewal") === true) renewals.add(method, routerPath(path), true);
}

export function trafficOf({ method, url }: Pick<Request, "method" | "url">): Traffic | undefined {
  const { path } = partsOf(url);
  const [matches] = declared.match(method, path);
  return matches[0]?.[0] ?? consulTrafficOf(path) ?? etcdTrafficOf(path);
}

/** Z37: the route must declare the header `Synod-Renewal`, because a client may send it with every request. */
export function isRenewal({ method, url, headers }: Pick<Request, "method" | "url" | "headers">): boolean {
  if (!headers.has("synod-renewal")) return false;
  const [matches] = renewals.match(method, partsOf(url).path);
  return matches.length > 0;
}
