/** Problems for requests that match no route, with a hint at the route that the client meant. Pure. */
import { nearestName } from "../../../src/support/text/did-you-mean.ts";
import { Problem } from "../responses/problems.ts";
import type { Route } from "./declaration.ts";

/** @param allow the supported methods, separated by commas. */
export const notAllowed = (method: string, allow: string, hint = ""): Problem =>
  new Problem("method-not-allowed", `this path takes ${allow}, not ${method}${hint}`, { headers: { allow } });

/** Says why a decision cannot be deleted. @param path the path of the route, as declared. */
export function permanenceHint(method: string, path: string): string {
  if (method !== "DELETE" || !path.startsWith("/decisions")) return "";
  return ". A decision is permanent, and is erased only with its namespace. For a value that you can delete, use a key under /kv";
}

export function notFound(routes: readonly Route[], method: string, path: string): Problem {
  const hint = emptySegmentHint(path) || slashHint(routes, method, path) || nearestHint(routes, path);
  return new Problem(
    "not-found",
    `no route matches ${path}${hint}${hint.endsWith("?") ? "" : "."} GET / lists all routes`,
  );
}

/** A hint for a path with a slash too many, which often results from joining a base address and a path. */
function emptySegmentHint(path: string): string {
  if (path.startsWith("//")) return ". Remove the slash at the end of the client's base address";
  return path.endsWith("/") ? ". Remove the slash at its end, or add the missing name" : "";
}

/** A hint to write a slash in a name as %2F. Unescaped, the slash splits the name, and the path misses its route. */
export function slashHint(routes: readonly Route[], method: string, path: string): string {
  const sent = path.split("/");
  const meant = routes
    .filter((one) => one.method === (method === "HEAD" ? "GET" : method))
    .flatMap((one) => escapedPath(one, sent) ?? [])
    .toSorted((a, b) => a.slashes - b.slashes)[0];
  return meant === undefined ? "" : `. If the ${meant.name} contains a slash, write it as %2F: ${meant.path}`;
}

/** The path with the slashes of a name escaped, so that it matches this route. */
function escapedPath({ path, segments = {} }: Route, sent: readonly string[]) {
  const wanted = path.split("/");
  const slashes = sent.length - wanted.length;
  const at = wanted.findIndex((one) => segments[one.slice(1, -1)]?.escapesSlash === true);
  if (at === -1 || slashes < 1) return null;
  const joined = [...sent.slice(0, at), sent.slice(at, at + slashes + 1).join("%2F"), ...sent.slice(at + slashes + 1)];
  const fits = wanted.every((one, index) => one.startsWith("{") || one === joined[index]);
  return fits ? { slashes, name: wanted[at]?.slice(1, -1), path: joined.join("/") } : null;
}

function nearestHint(routes: readonly Route[], path: string): string {
  const [, first = "", ...rest] = path.split("/");
  const known = new Set(routes.map((one) => one.path.split("/")[1] ?? "").filter((one) => one !== ""));
  const nearest = nearestName(first, [...known]);
  return nearest === null || nearest === first ? "" : `; did you mean /${[nearest, ...rest].join("/")}?`;
}
