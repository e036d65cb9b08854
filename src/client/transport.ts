/**
 * Requests of the client library: addresses, API token, problems, and retries until one deadline. Repeats a request only if
 * a second execution is harmless: it reads, has an idempotency key, or has the same effect when repeated. Calls `fetch`
 * as a plain function, because platforms refuse it as a method of another object.
 */
import { randomIdentity } from "../support/random.ts";
import { invalid, SynodError } from "./error.ts";
import type { ErrorCode, Outcome } from "./error.ts";
import { Lifetime, limited, moment, pause } from "./limited.ts";
import type { Moment } from "./limited.ts";

export type Fetch = (url: string, init: RequestInit) => Promise<Response>;

export interface TransportOptions {
  readonly token?: string | undefined;
  readonly namespace?: string | undefined;
  readonly timeout?: number | undefined;
  readonly fetch?: Fetch | undefined;
  readonly headers?: Readonly<Record<string, string>> | undefined;
}

/** What a second execution of the request does. `once`: the request gets an idempotency key. */
export type Repeatable = "reads" | "same-effect" | "once" | "never";

export interface Request {
  readonly method: "GET" | "PUT" | "POST" | "DELETE";
  /** The path below the namespace, encoded. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array | undefined;
  readonly repeatable: Repeatable;
  readonly signal?: AbortSignal | undefined;
  /** Until all attempts end. Default: the client's. */
  readonly timeoutMs?: number;
  /** How long the server may wait before it answers, in ms. */
  readonly waitMs?: number;
  /** Problems that only the caller can solve, although a repetition might succeed. */
  readonly final?: readonly ErrorCode[];
  /** Called with each answer. Throws an error to have the request treated as failed with it. */
  readonly accept?: (answer: ReceivedResponse) => void;
}

export interface ReceivedResponse {
  readonly status: number;
  readonly json: unknown;
  /** When the attempt that succeeded was sent. */
  readonly sent: Moment;
}

/** Synod answers within 5 s. */
const attemptMs = 6_000;
const backOffMinMs = 50;
const backOffMaxMs = 2_000;

/** For idempotency keys. `Math.random` repeats itself in processes that start from one snapshot. */
export const random = { next: (): number => (crypto.getRandomValues(new Uint32Array(1))[0] ?? 0) / 2 ** 32 };

/** The pause after a number of failures, with full jitter, in ms. */
export const backOff = (failures: number): number =>
  Math.random() * Math.min(backOffMaxMs, backOffMinMs * 2 ** failures);

export class Transport {
  readonly lifetime = new Lifetime();
  /** In ms. */
  readonly timeoutMs: number;
  readonly #base: string;
  readonly #prefix: string;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #fetch: Fetch;
  /** Whether a request may have reached a server at this address. Afterwards a failure to connect is an outage. */
  #wasReached = false;

  /** @throws {SynodError} that names the wrong option. */
  constructor(url: string, { token, namespace, timeout = 15, fetch: given, headers = {} }: TransportOptions) {
    this.#base = baseOf(url);
    this.#prefix = namespace === undefined ? "" : `/ns/${segment(namespace, "a namespace")}`;
    this.#headers = token === undefined ? headers : { ...headers, authorization: `Bearer ${apiTokenIn(token)}` };
    if (!(timeout > 0)) throw invalid(`timeout must be a number of seconds above 0, not ${timeout}`);
    this.timeoutMs = timeout * 1000;
    this.#fetch = given === undefined ? async (to, init) => fetch(to, init) : async (to, init) => given(to, init);
  }

  /** Sends one request without retries. @throws {SynodError} `network`, or the reason of `signal`. */
  async open(path: string, init: RequestInit & { readonly signal: AbortSignal }): Promise<Response> {
    const headers = { ...this.#headers, ...(init.headers as Readonly<Record<string, string>> | undefined) };
    try {
      const response = await this.#fetch(`${this.#base}${this.#prefix}${path}`, { ...init, headers });
      this.#wasReached = true;
      return response;
    } catch (error) {
      if (!init.signal.aborted) throw this.unreachable(error);
      this.#wasReached = true;
      throw init.signal.reason;
    }
  }

  unreachable(error: unknown): SynodError {
    type Failure = {
      readonly code?: string;
      readonly message?: string;
      readonly reason?: string;
      readonly cause?: unknown;
    };
    const outer = Object(error) as Failure;
    const { code = outer.code, message = outer.message, reason = message } = Object(outer.cause) as Failure;
    const advice = wrongAddress.find(([pattern]) => pattern.test(`${code} ${message}`))?.[1];
    this.#wasReached ||= advice === undefined;
    const text = `${this.#base} cannot be reached: ${reason || code}${this.#wasReached ? "" : `: ${advice}`}`;
    const outcome = this.#wasReached ? "unknown" : "not-applied";
    return new SynodError("network", text, { retryable: true, outcome, cause: error });
  }

  /** Whether to try again instead of reporting the error. An address that has never worked is probably wrong. */
  mayRetry(error: unknown): boolean {
    return SynodError.is(error) && error.retryable && (this.#wasReached || error.code !== "network");
  }

  /** @throws {SynodError} */
  async send(request: Request): Promise<ReceivedResponse> {
    const { repeatable, signal, timeoutMs = this.timeoutMs } = request;
    const until = performance.now() + timeoutMs;
    const isWrite = repeatable !== "reads";
    const headers: Record<string, string> = { ...request.headers };
    if (repeatable === "once") headers["idempotency-key"] = randomIdentity(random);
    let wasUnknown = false;
    for (let failures = 0; ; failures += 1) {
      try {
        const answer = await this.#attempt({ ...request, headers }, until - performance.now());
        request.accept?.(answer);
        return answer;
      } catch (error) {
        if (!(error instanceof SynodError) || error === signal?.reason) throw error;
        const { code, retryable, outcome = "unknown" } = error;
        const settled = !isWrite || outcome === "not-applied";
        const afterMs = Math.max(backOff(failures), 1000 * Number(error.details["retryAfter"] ?? 0));
        const mayRepeat =
          this.mayRetry(error) && request.final?.includes(code) !== true && (repeatable !== "never" || settled);
        // An earlier attempt may still take effect, unless this answer is final for the idempotency key.
        wasUnknown ||= !settled;
        if (!mayRepeat || performance.now() + afterMs >= until) {
          if (!isWrite && error.outcome === "unknown") throw withOutcome(error, undefined);
          throw wasUnknown && (retryable || code === "unauthorized") ? withOutcome(error, "unknown") : error;
        }
        await pause(afterMs, this.lifetime, signal);
      }
    }
  }

  async #attempt(request: Request, remainingMs: number): Promise<ReceivedResponse> {
    const { method, path, headers = {}, body, signal, waitMs = 0 } = request;
    const ms = Math.max(0, Math.min(remainingMs, attemptMs + waitMs));
    const late = (): SynodError => {
      const text = `${this.#base} did not answer within ${Math.round(ms / 100) / 10} s`;
      return new SynodError("deadline", text, { retryable: true, outcome: "unknown" });
    };
    return limited({ lifetime: this.lifetime, signal, ms, late }, async (own) => {
      const sent = moment();
      const init = {
        method,
        headers,
        signal: own,
        ...(body === undefined ? {} : { body: body as NonNullable<RequestInit["body"]> }),
      };
      const response = await this.open(path, init);
      return { status: response.status, json: await this.jsonIn(response), sent };
    });
  }

  /** @throws {SynodError} if the answer is a problem, or not an answer of Synod. */
  async jsonIn(response: Response): Promise<unknown> {
    let text: string;
    try {
      text = await response.text();
    } catch (error) {
      throw this.unreachable(error);
    }
    const value = parsed(text);
    if (response.ok && value !== undefined) return value;
    throw this.#problemIn(response, value);
  }

  #problemIn({ status, headers }: Response, value: unknown): SynodError {
    const { code, detail, retryable, outcome, ...details } = Object(value) as Readonly<Record<string, unknown>>;
    const retryAfter = Number(headers.get("retry-after")) || 0;
    if (typeof code === "string" && typeof detail === "string") {
      return problem({ ...details, code, detail, retryable, outcome, status, retryAfter });
    }
    // Proxies answer like this while Synod is away.
    const isAway = [429, 502, 503, 504].includes(status) || (status >= 520 && status < 530);
    const text = `${this.#base} answered ${status}, but not as Synod does`;
    const parts = { status, retryable: isAway, outcome: "unknown", details: { retryAfter } } as const;
    return new SynodError(isAway ? "network" : "not-synod", isAway ? text : `${text}: check the address`, parts);
  }
}

/** Failures to connect as Node, Deno and Bun name them, with advice. Browsers and Workers hide the cause. */
const wrongAddress: readonly (readonly [RegExp, string])[] = [
  [/ENOTFOUND|EAI_AGAIN|dns error/, "check the host name"],
  [/ECONNREFUSED|Connection ?refused|bad port|WRONG_VERSION_NUMBER/i, "check the address, and that Synod runs"],
  [/CERT_|_CERT|_LEAF_|peer certificate/, "check that this machine trusts the server's certificate"],
];

function withOutcome(error: SynodError, outcome: Outcome | undefined): SynodError {
  const { code, message, status, retryable, details, cause } = error;
  return new SynodError(code, message, { status, retryable, outcome, details, cause });
}

/** The error for a problem document (RFC 9457). */
export function problem(document: Readonly<Record<string, unknown>>): SynodError {
  const { code, detail, status, retryable, outcome, type: _type, title: _title, ...details } = document;
  const hint = code === "unauthorized" ? " (option `token`)" : "";
  return new SynodError(code as ErrorCode, `${String(detail)}${hint}`, {
    status: Number(status),
    retryable: retryable === true,
    outcome: outcome as Outcome | undefined,
    details,
  });
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return undefined;
  }
}

/** A segment of a path. @throws {SynodError} for names that every URL parser would remove. */
export function segment(name: string, what: string): string {
  if (typeof name !== "string" || name === "") throw invalid(`${what} must be a text that is not empty`);
  if (!name.isWellFormed()) throw invalid(`${what} contains half of a surrogate pair`);
  if (name.split("/").some((part) => part === "." || part === "..")) {
    throw invalid(`${what} cannot be "${name}", because URLs cannot contain the segments . and ..`);
  }
  return encodeURIComponent(name);
}

function baseOf(text: string): string {
  const example = 'the address of a deployment, such as "https://synod.example"';
  if (typeof text !== "string" || text === "") throw invalid(`the url is missing: pass ${example}`);
  const url = URL.canParse(text) ? new URL(text) : null;
  if (url === null || !/^https?:$/.test(url.protocol)) {
    throw invalid(`the url "${text}" is wrong: pass ${example}, with http:// or https://`);
  }
  // The message does not quote them, because they may contain a secret.
  if (url.search !== "" || url.hash !== "") throw invalid(`the url must have no query or fragment: pass ${example}`);
  if (url.username !== "" || url.password !== "") throw invalid("the url must hold no password: pass the option token");
  return url.href.replace(/\/+$/, "");
}

function apiTokenIn(token: string): string {
  if (typeof token === "string" && /^[\u0021-\u007e]+$/.test(token)) return token;
  throw invalid("the token must have only visible ASCII characters, and at least one");
}
