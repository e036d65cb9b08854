/** Tells before its body is read whether a request only reads. Pure. */
import { consulPathOf } from "../compat/consul/agent-path.ts";
import { partsOf } from "../http/routing/paths.ts";

/** Paths that only read, even with POST. A test compares this file with the routes that declare `changesNothing`. */
const readingPaths = new Set(["/dns-query", "/time"]);

export function onlyReads({ method, url }: Pick<Request, "method" | "url">): boolean {
  if (method === "GET" || method === "HEAD") return true;
  const { path, query } = partsOf(url);
  if (readingPaths.has(path) || (path.startsWith("/tokens/") && path.endsWith("/explain"))) return true;
  // Only the body tells whether these paths write. A request that accepts stale data is assumed to only read.
  if (path === "/txn" || path === "/batch") return /(^|&)consistency=(?!linearizable)/.test(query);
  return query.includes("stale") && consulPathOf(path)?.endpoint === "txn";
}
