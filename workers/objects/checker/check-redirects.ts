/**
 * Follows a redirection of an HTTP health check: builds the next request as Go's client, and therefore Consul, does.
 * The caller must check that the new target is allowed before it sends anything. Pure.
 */
import type { CheckDefinition } from "../../../src/services/model.ts";

type Http = Extract<CheckDefinition, { readonly kind: "http" }>;

/** After these statuses the next request keeps its method and body. After other redirections it is a GET. */
const keepingMethod: readonly number[] = [307, 308];
const redirections: readonly number[] = [301, 302, 303, ...keepingMethod];
/** Headers that are not sent to another host. */
const secret: readonly string[] = ["authorization", "cookie", "cookie2", "www-authenticate"];

interface Redirection {
  readonly status: number;
  readonly headers: { get(name: string): string | null };
}

/** @returns the check with the next URL, or null if the response is no redirection. */
export function redirected(check: Http, response: Redirection): Http | null {
  const location = response.headers.get("location");
  if (!redirections.includes(response.status) || location === null || !URL.canParse(location, check.url)) return null;
  const url = new URL(location, check.url);
  url.hash = "";
  const isSameHost = url.host === new URL(check.url).host;
  const headers = Object.entries(check.headers).filter(([name]) => isSameHost || !secret.includes(name.toLowerCase()));
  const keeps = keepingMethod.includes(response.status) || check.method === "HEAD";
  const request = keeps ? {} : { method: "GET", body: "" };
  return { ...check, ...request, url: url.href, headers: Object.fromEntries(headers) };
}
