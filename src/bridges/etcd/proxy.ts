/** Lets the bridge's agents take the proxy that `fetch` takes in the other commands. Upholds I25. */
import http from "node:http";
import https from "node:https";
import { proxyVariable } from "../../client/errors/forward-proxy.ts";
import { isLoopback } from "../../support/names/loopback.ts";

interface ProxyOptions {
  readonly proxyEnv?: NodeJS.ProcessEnv;
}

const hasProxy = (agent: object): boolean =>
  (agent as { readonly options?: ProxyOptions }).options?.proxyEnv !== undefined;

/** @returns options for an agent that calls `url`. They are empty without Node's opt-in, such as NODE_USE_ENV_PROXY=1. */
export function proxyOptionsFor(url: string): ProxyOptions {
  const hasOptedIn = [http.globalAgent, https.globalAgent].some(hasProxy);
  const variable = proxyVariable(url);
  if (!hasOptedIn || variable === undefined || isLoopback(new URL(url).hostname)) return {};

  // `proxyVariable` has already applied NO_PROXY. An agent would read that list differently than `fetch` does.
  const proxy = process.env[variable];
  return { proxyEnv: { http_proxy: proxy, https_proxy: proxy } };
}
