/**
 * `service.fetch`: sends an HTTP request to an instance, and to another one if that fails (SPEC S18). Uses the global
 * `fetch`, and never the client's transport, which adds Synod's token.
 */
import {
  callRules,
  checkArgument,
  checkedOptions,
  is,
  orDigits,
  warnOfUnknown,
  type Rule,
} from "../arguments/options.ts";
import { invalid, SynodError } from "../error.ts";
import { withAdvice } from "../errors/own-advice.ts";
import type { InstanceJson } from "../json-types.ts";
import { limited, type Lifetime } from "../lifetime/limited.ts";
import { isNextInterruption } from "../transport/next-js.ts";
import { placeOf, type Failures, type Test } from "./balancing.ts";

/**
 * The options of the global `fetch`, and two more. The default of `redirect` is `"manual"`, because a redirect can lead
 * to another host.
 */
export interface ServiceFetchOptions extends RequestInit {
  /**
   * How long each instance may take to receive the request and to begin its response, in seconds. To limit the whole
   * call and the reading of the response's body, pass `signal`. Default: 5.
   */
  readonly timeout?: number | undefined;
  /**
   * True if the request may be sent again although an instance may have received it. Default: true for `GET`, `HEAD`,
   * `OPTIONS`, `PUT` and `DELETE`.
   */
  readonly idempotent?: boolean | undefined;
}

type OwnOptions = Pick<ServiceFetchOptions, "signal" | "timeout" | "idempotent">;

/** What a call needs of its service. */
export interface Balancer {
  readonly name: string;
  readonly lifetime: Lifetime;
  readonly failures: Failures;
  /** @returns an allowed instance, if possible a preferred one. */
  readonly pick: (isAllowed: Test, isPreferred: Test, signal?: AbortSignal) => Promise<InstanceJson | undefined>;
  /** Makes the next `pick` look the instances up again. */
  readonly expire: () => void;
  readonly notFound: () => SynodError;
}

interface Failure {
  readonly instance: InstanceJson;
  readonly cause: unknown;
  readonly isLate: boolean;
  readonly mayHaveArrived: boolean;
}

/** The most instances that may receive one request. A request that crashes its instance must not reach them all. */
const mostArrivals = 3;
/** The most instances that one call tries. Limits the work of each call while a large service is down. */
const mostAttempts = 32;
const defaultTimeout = 5;
const pathRule: Rule = ["a text that begins with /", (value) => typeof value === "string" && value.startsWith("/")];
const fetchRules = { ...callRules, timeout: orDigits(is.number(0.001)), idempotent: is.boolean };
const fetchNames = [
  Object.keys(fetchRules),
  ["method", "headers", "body", "redirect", "cache", "credentials", "duplex", "integrity", "keepalive", "mode"],
  ["priority", "referrer", "referrerPolicy", "window"],
  // The additions of Node, Workers, Next.js, Deno and Bun.
  ["dispatcher", "cf", "encodeResponseBody", "next", "client", "proxy", "tls", "decompress", "verbose"],
].flat();

/** Failures before a connection exists, as Node, Deno and Bun name them. Browsers and Workers hide the cause. */
const notConnected =
  /ECONNREFUSED|Connection ?refused|ENOTFOUND|EAI_AGAIN|dns error|CONNECT_TIMEOUT|\bconnect (E[A-Z]+|error)|bad port|CERT_|_CERT/;
/** Node's `fetch` finds some faults of a request only when it sends the request. */
const wrongRequest = /UND_ERR_(INVALID_ARG|NOT_SUPPORTED|REQ_CONTENT_LENGTH_MISMATCH)/;
/** Node's `fetch` refuses such a response, although the instance works. */
const wrongRedirect = /^(unexpected redirect|redirect count exceeded)/;
/** Cloudflare responds with these statuses in place of a server that it cannot reach. */
const unreachableStatuses = [521, 522, 523];

export async function callService(
  balancer: Balancer,
  path: string,
  given: ServiceFetchOptions = {},
): Promise<Response> {
  const call = callOf(path, given);
  const failed: Failure[] = [];
  const isUntried: Test = ({ address, port }) =>
    !failed.some(({ instance }) => instance.port === port && instance.address === address);
  // A whole region may be down. So the call leaves a region after one timeout, or after two other failures.
  const isInLiveRegion: Test = ({ region }) => {
    const there = failed.filter(({ instance }) => instance.region === region);
    return there.length < 2 && !there.some(({ isLate }) => isLate);
  };
  const pick = async () => balancer.pick(isUntried, isInLiveRegion, call.signal);
  let hasNewFailure = false;
  for (let instance = await pick(); instance !== undefined;) {
    call.signal?.throwIfAborted();
    balancer.failures.noteAttempt(instance, call.timeoutMs);
    const result = await attempt(call, instance, balancer.lifetime);
    if (!("cause" in result)) {
      balancer.failures.noteSuccess(instance);
      return result;
    }
    failed.push(result);
    hasNewFailure = balancer.failures.noteFailure(instance) || hasNewFailure;
    call.signal?.throwIfAborted();
    const arrivals = failed.filter(({ mayHaveArrived }) => mayHaveArrived).length;
    if (call.isStreamed || arrivals === (call.isIdempotent ? mostArrivals : 1) || failed.length === mostAttempts) break;
    instance = await pick();
    if (instance !== undefined) continue;
    // The instances may have been replaced. Known failures cause no lookup, so a dead service does not flood Synod.
    if (hasNewFailure) balancer.expire();
    instance = await pick();
  }
  throw failed.length === 0 ? balancer.notFound() : errorOf(balancer.name, call, failed);
}

type Call = ReturnType<typeof callOf>;

/** @throws {SynodError} `invalid-argument`. A fault of the request must not count as a failure of an instance. */
function callOf(path: string, given: ServiceFetchOptions) {
  checkArgument("fetch: the path", path, pathRule);
  const { signal, timeout = defaultTimeout, idempotent } = checkedOptions<OwnOptions>("fetch", given, fetchRules);
  warnOfUnknown("fetch", given, fetchNames);
  // These are read by name, because a `Request` in the place of the options has them as getters.
  const { method = "GET", headers = {}, body = null, timeout: _, idempotent: __, ...rest } = given;
  // A `Request` says `follow` although nobody has asked for that. So its getter does not count.
  const { redirect = "manual" } = rest;
  const isStreamed = Symbol.asyncIterator in Object(body) || "getReader" in Object(body);
  if (Reflect.get(Object(body) as object, "locked") === true) throw invalid("fetch: the body is already in use");
  const init = { ...rest, method, headers, body, redirect, ...(isStreamed && { duplex: "half" as const }) };
  try {
    void new Request("http://instance/", { ...init, body: body === null ? null : "", signal: null });
  } catch (error) {
    // The message of a wrong header would quote its value, which may be a secret.
    throw invalid(`fetch: the request is invalid: ${String(error).replaceAll(/"[^]*"/g, "a value")}`);
  }
  const isIdempotent = idempotent ?? /^(GET|HEAD|OPTIONS|PUT|DELETE)$/i.test(method);
  return { path, init, signal: signal ?? undefined, timeoutMs: timeout * 1000, isStreamed, isIdempotent };
}

/** @returns null for an address that is no host, which Consul's API allows. */
function originOf({ address, port, meta }: InstanceJson): string | null {
  const scheme = meta["scheme"]?.toLowerCase() === "https" || port === 443 ? "https" : "http";
  const origin = `${scheme}://${address.includes(":") ? `[${address}]` : address}:${port}`;
  return /^[\w.:-]+$/.test(address) && URL.canParse(origin) ? origin : null;
}

/** Keeps signals alive as long as a body. Node would otherwise collect an `AbortSignal.timeout` before it has fired. */
const signalsOfBody = new WeakMap<object, readonly AbortSignal[]>();

/** Calls `fetch`. The caller's signal still aborts the response's body after the call has returned. */
async function send(url: string, { init, signal }: Call, own: AbortSignal): Promise<Response> {
  // `AbortSignal.any` refuses the signal of a polyfill. Such a signal aborts only the call.
  if (!(signal instanceof AbortSignal)) return fetch(url, { ...init, signal: own });
  const either = AbortSignal.any([own, signal]);
  const response = await fetch(url, { ...init, signal: either });
  if (response.body) signalsOfBody.set(response.body, [signal, either]);
  return response;
}

async function attempt(call: Call, instance: InstanceJson, lifetime: Lifetime): Promise<Response | Failure> {
  const { path, init, signal, timeoutMs: ms } = call;
  const origin = originOf(instance);
  if (origin === null) return { instance, cause: "the address is no host", isLate: false, mayHaveArrived: false };
  const late = `no response within ${ms / 1000} s`;
  try {
    const response = await limited({ lifetime, signal, ms, late: () => late }, async (own) =>
      send(origin + path, call, own),
    );
    if (!unreachableStatuses.includes(response.status)) return response;
    void response.body?.cancel().catch(() => undefined);
    return { instance, cause: `the status ${response.status}`, isLate: response.status === 522, mayHaveArrived: true };
  } catch (cause) {
    // The caller's own time limit counts as a failure. If it is below `timeout`, nothing else notices a hanging instance.
    if (Reflect.get(Object(signal?.reason) as object, "name") !== "TimeoutError") signal?.throwIfAborted();
    const text = textOf(cause);
    if (SynodError.is(cause, "closed") || isNextInterruption(cause) || wrongRedirect.test(text)) throw cause;
    if (wrongRequest.test(text)) throw invalid(`fetch: the request is invalid: ${text}`);
    // After a redirect, the connection that failed may be the second one.
    const mayHaveArrived = init.redirect === "follow" || !notConnected.test(text);
    return { instance, cause, isLate: cause === late, mayHaveArrived };
  }
}

/** Node's `fetch` has the reason of a failure in `cause`. Deno's quotes the URL, which is left out here. */
function textOf(error: unknown): string {
  const { cause = error } = Object(error) as { readonly cause?: unknown };
  const { code, message = String(cause) } = Object(cause) as { readonly code?: unknown; readonly message?: string };
  const text = message.replaceAll(/https?:\/\/\S+/g, "…");
  return typeof code === "string" && !text.includes(code) ? `${text} (${code})`.trim() : text;
}

function errorOf(service: string, { init, isIdempotent, isStreamed }: Call, failed: readonly Failure[]): SynodError {
  const last = failed.slice(-mostArrivals);
  const causes = last.map(({ instance, cause }) => `${instance.instance} at ${placeOf(instance)}: ${textOf(cause)}`);
  const count = failed.length === 1 ? "an instance" : `${failed.length} instances`;
  const mayHaveArrived = failed.some((one) => one.mayHaveArrived);
  const outcome = !mayHaveArrived ? "not-applied" : /^(GET|HEAD|OPTIONS)$/i.test(init.method) ? undefined : "unknown";
  const { isLate, cause } = failed.at(-1) ?? {};
  const message = `the call has failed at ${count} of the service ${service}: ${causes.join("; ")}`;
  const retryable = isIdempotent || !mayHaveArrived;
  const error = new SynodError(isLate ? "deadline" : "network", message, { retryable, outcome, cause });
  if (isStreamed) return withAdvice(error, "A request with a streamed body is not repeated");
  return withAdvice(error, retryable ? null : "If the request is safe to repeat, pass { idempotent: true }");
}
