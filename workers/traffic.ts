/** Finds the kind of traffic that a request's route declares. Limits need it before the request is routed. Pure. */
import { TrieRouter } from "hono/router/trie-router";
import { consulTrafficOf } from "./compat/consul/routes.ts";
import { etcdTrafficOf } from "./compat/etcd/routes.ts";
import type { Traffic } from "./context.ts";
import { routerPath } from "./http/routing/dispatch.ts";
import { partsOf } from "./http/routing/paths.ts";
import { routes } from "./routes.ts";

const declared = new TrieRouter<Traffic>();
for (const { method, path, traffic } of routes) {
  if (traffic !== undefined) declared.add(method, routerPath(path), traffic);
}

export function trafficOf({ method, url }: Pick<Request, "method" | "url">): Traffic | undefined {
  const { path } = partsOf(url);
  const [matches] = declared.match(method, path);
  return matches[0]?.[0] ?? consulTrafficOf(path) ?? etcdTrafficOf(path);
}
