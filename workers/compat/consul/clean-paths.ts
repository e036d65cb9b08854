/**
 * Redirects paths with repeated slashes, as Consul does. Clients produce them when they join a base and a path.
 *
 * A read gets 301, and a write gets 308. `//v1` is accepted without a redirect.
 */
import { mountOf } from "../../http/routing/mount.ts";
import { plainText } from "./errors.ts";

/** @returns null if the path has no repeated slash. */
export function redirectToCleanPath(request: Request): Response | null {
  const { url, method } = request;
  const { pathname, search } = new URL(url);
  const clean = pathname.replaceAll(/\/{2,}/g, "/");
  if (clean === pathname) return null;
  // Consul sends 301 for all methods, but clients then repeat a write as a GET and report success. So writes get 308.
  const status = method === "GET" || method === "HEAD" ? 301 : 308;
  const path = mountOf(request) + clean;
  return plainText(`the path has a repeated slash: use ${path}`, status, { location: `${path}${search}` });
}
