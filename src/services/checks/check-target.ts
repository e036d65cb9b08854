/**
 * Guard for HTTP and TCP health checks: decides which hosts a check may connect to. A check is a request from inside
 * the deployment's network, so only public hosts are called, in any notation. A malformed check is not registered. The
 * Checker, the object that runs checks, judges the target before each run, because the configuration may have changed.
 * Pure: host names are judged by their spelling, and the runtime must limit the addresses that they resolve to
 * (docs/reference/services.md).
 */
import ipaddr from "ipaddr.js";
import { limits } from "../../support/limits.ts";
import type { CheckDefinition, HttpTarget, Probe } from "../model.ts";

export interface Allowed {
  /** SYNOD_CHECK_PRIVATE: checks may connect to loopback and private networks. */
  readonly allowPrivate: boolean;
  /**
   * SYNOD_CHECK_ADDRESSES: true in a local runtime, which can call any IP address. A deployed Worker fetches no IP
   * address, and cannot reach port 25.
   */
  readonly allowAddresses: boolean;
}

type Http = HttpTarget & { readonly timeoutMs: number };
type Tcp = Extract<CheckDefinition, { readonly kind: "tcp" }>;

const methods: readonly string[] = ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"];
const methodsWithoutBody: readonly string[] = ["GET", "HEAD"];

/** Headers that belong to the connection or to a proxy. A check that set them could impersonate another client. */
const reservedHeaders: readonly string[] = [
  "connection",
  "content-length",
  "expect",
  "forwarded",
  "host",
  "http2-settings",
  "keep-alive",
  "te",
  "trailer",
  "transfer-encoding",
  "upgrade",
  "via",
  "x-real-ip",
];
const reservedPrefixes: readonly string[] = ["cf-", "proxy-", "sec-", "synod-", "x-forwarded-"];

/** Top-level names that are not public (RFC 6761, RFC 6762 appendix G, RFC 8375, ICANN's `internal`). */
const localTopLevels: readonly string[] = [
  "arpa",
  "corp",
  "example",
  "home",
  "internal",
  "intranet",
  "invalid",
  "lan",
  "local",
  "localdomain",
  "localhost",
  "onion",
  "private",
  "test",
];

/** Ranges that SYNOD_CHECK_PRIVATE allows. Link-local addresses, such as clouds' metadata services, never are. */
const privateRanges: readonly string[] = ["loopback", "private", "carrierGradeNat", "uniqueLocal"];

const howToAllow =
  "`synod start`, `npm start` and `npm run cluster` allow it with --checks private, and a deployment with SYNOD_CHECK_PRIVATE";

/** @returns why this check must not be run, or null. Always null for a check that makes no connection. */
export const checkTarget = (definition: CheckDefinition | Http, allowed: Allowed): string | null =>
  targetFault(definition) ?? unreachable(definition, allowed);

/** @returns why the check is malformed, so that no deployment could run it. Null if it is well-formed. */
export function targetFault(definition: CheckDefinition | Http): string | null {
  if (definition.kind === "http") return timing(definition) ?? httpFault(definition);
  return definition.kind === "tcp" ? (timing(definition) ?? hostFault(tcpHost(definition))) : null;
}

/** The platform connects to no mail server. */
const smtpPort = 25;

/** @returns why this deployment does not connect to the target of a well-formed check. */
export function unreachable(target: CheckDefinition | Probe | Http, allowed: Allowed): string | null {
  const host = hostOf(target);
  if (host === null) return null;
  const isAddress = ipaddr.isValid(host);
  const why = isAddress ? addressOf(host, allowed) : nameOf(host, allowed);
  if (why !== null || allowed.allowAddresses) return why;
  if (target.kind === "tcp") return target.port === smtpPort ? "the platform does not connect to port 25" : null;
  return isAddress
    ? `its host ${host} is an IP address, and the platform sends HTTP requests to host names only`
    : null;
}

/** True for addresses that no check may connect to, not even one that `synod check` runs on the service's host. */
export function isForbidden(definition: CheckDefinition): boolean {
  const host = hostOf(definition) ?? "";
  return ipaddr.isValid(host) && ["linkLocal", "multicast", "broadcast"].includes(ipaddr.process(host).range());
}

/** The target's host, without the brackets of IPv6. Null if the check is not of a kind that Synod runs. */
function hostOf(target: CheckDefinition | Probe | Http): string | null {
  if (target.kind !== "http" && target.kind !== "tcp") return null;
  const hostname = target.kind === "http" ? parse(target.url)?.hostname : tcpHost(target);
  return hostname?.replace(/^\[|\]$/g, "") ?? null;
}

function timing({ timeoutMs }: Http | Tcp): string | null {
  const most = limits.services.checkTimeoutMs;
  return timeoutMs > most ? `its timeout must be at most ${most / 1000} seconds` : null;
}

function httpFault({ url, method, headers, body }: Http): string | null {
  if (url.length > limits.services.checkUrlCharacters)
    return `its url has more than ${limits.services.checkUrlCharacters} characters`;
  // URL parsers disagree on spaces, control characters, backslashes and non-ASCII text, so these are refused.
  if (!/^[\u0021-\u007e]+$/.test(url) || url.includes("\\")) return "its url is not a URL in ASCII";
  if (!/^https?:/i.test(url)) return "its url must begin with http:// or https://";
  const parsed = parse(url);
  if (parsed === null) return "its url has no valid host or port";
  if (!/^https?:\/\/[^/]/i.test(url)) return "its url must have a host behind two slashes";
  if (parsed.username !== "" || parsed.password !== "" || authorityOf(url).includes("@")) {
    return "its url must not hold a user or a password";
  }
  if (url.includes("#")) return "its url must not have a fragment";
  if (parsed.port === "0") return "its url names the port 0";
  if (!methods.includes(method)) return `its method must be one of ${methods.join(", ")}`;
  if (body !== "" && methodsWithoutBody.includes(method)) return `a check by ${method} has no body`;
  return headersOf(headers) ?? hostFault(parsed.hostname);
}

const authorityOf = (url: string): string => url.split("://")[1]?.split(/[/?]/)[0] ?? "";

/** Whether a check's request is sent without this header, even if the check's definition has it. */
export function isReservedHeader(name: string): boolean {
  const folded = name.toLowerCase();
  return reservedHeaders.includes(folded) || reservedPrefixes.some((prefix) => folded.startsWith(prefix));
}

function headersOf(headers: Http["headers"]): string | null {
  let bytes = 0;
  const seen = new Set<string>();
  for (const [name, value] of Object.entries(headers)) {
    const folded = name.toLowerCase();
    if (seen.has(folded)) return `its header ${name.slice(0, 80)} appears twice`;
    seen.add(folded);
    bytes += name.length + value.length;
  }
  return bytes > limits.services.checkHeaderBytes
    ? `its headers have more than ${limits.services.checkHeaderBytes} bytes`
    : null;
}

/** The host of a TCP check, parsed as in a URL, because the runtime also connects to `0x7f.1` as an IPv4 address. */
function tcpHost({ host }: Pick<Tcp, "host">): string | null {
  const parsed = /^[0-9A-Za-z.:_-]+$/.test(host) ? parse(`http://${host.includes(":") ? `[${host}]` : host}/`) : null;
  return parsed === null ? null : parsed.hostname;
}

function parse(url: string): URL | null {
  try {
    return new URL(url);
  } catch {
    return null;
  }
}

const labelsOf = (hostname: string): readonly string[] => hostname.replace(/\.$/, "").split(".");

/** @param hostname as in a parsed URL: lower case, with IPv4 addresses as four decimal numbers. */
function hostFault(hostname: string | null): string | null {
  if (hostname !== null && ipaddr.isValid(hostname.replace(/^\[|\]$/g, ""))) return null;
  const isName = labelsOf(hostname ?? "").every((label) => /^[a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?$/.test(label));
  return isName && (hostname ?? "").length <= 254 ? null : "its host is neither an IP address nor a host's name";
}

function addressOf(text: string, { allowPrivate }: Allowed): string | null {
  const address = ipaddr.parse(text);
  const range = address.range();
  // Only 2000::/3 of IPv6 is assigned to public addresses. The rest may get another meaning.
  const isAssigned = !("parts" in address) || ((address.parts[0] ?? 0) & 0xe000) === 0x2000;
  if (range === "unicast" && isAssigned) return null;
  if (!privateRanges.includes(range))
    return `its host ${text} is not an address that a check may connect to (${range})`;
  return allowPrivate ? null : `its host ${text} is not public (${range}); ${howToAllow}`;
}

function nameOf(hostname: string, { allowPrivate }: Allowed): string | null {
  const labels = labelsOf(hostname);
  // A name of one label counts as local, because the resolver completes it with this network's search domains.
  const isLocal = labels.length === 1 || localTopLevels.includes(labels.at(-1) ?? "");
  return isLocal && !allowPrivate ? `its host ${hostname} is not public; ${howToAllow}` : null;
}
