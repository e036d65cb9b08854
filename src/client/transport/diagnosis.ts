/**
 * Turns a failed request into an error that names the likely cause. Used by `transport.ts`.
 *
 * The same symptom can have two causes. A refused connection or a proxy's page may mean a wrong address, which the
 * caller should learn at once. It may also mean an outage, which calls for a retry. The client's history tells them
 * apart: once the address has worked, each such failure counts as an outage.
 */
import { testAdvice } from "../../support/test-hooks.ts";
import { problem, SynodError } from "../error.ts";
import { overloadAdvice } from "../errors/advice.ts";
import { pageHint, proxyHint, tunnelFailureIn } from "../errors/forward-proxy.ts";
import {
  pageSummary,
  proxyAdvice,
  redirectAdvice,
  redirectOf,
  tooLargeStatuses,
  type ResponseHead,
} from "../errors/intermediaries.ts";
import { originAdvice } from "../errors/origin-advice.ts";
import { withAdvice } from "../errors/own-advice.ts";

export class Diagnosis {
  readonly #base: string;
  readonly #sendsToken: boolean;
  /** Whether a request may have reached a server at this address. Afterwards a failure to connect is an outage. */
  #wasReached = false;
  /** Whether Synod has responded at this address. Afterwards a response that is not Synod's counts as an outage. */
  #wasRecognised = false;

  /** @param base the client's address. */
  constructor(base: string, sendsToken: boolean) {
    this.#base = base;
    this.#sendsToken = sendsToken;
  }

  noteReached(): void {
    this.#wasReached = true;
  }

  noteRecognised(): void {
    this.#wasRecognised = true;
  }

  /** Sentences about a company's proxy for the end of a message. Mostly empty. */
  get proxyHint(): string {
    return proxyHint(this.#base, this.#wasRecognised);
  }

  mayRetry(error: unknown): boolean {
    if (!SynodError.is(error) || !error.retryable) return false;
    if (this.#wasReached || error.code !== "network") return true;

    // The address has never worked, so it is probably wrong. The exception is a company's proxy that was busy, or has not
    // reached the address this time.
    return tunnelFailureIn(this.#base, error.cause)?.isRefusal === false;
  }

  /** The error for a request without a response. @param error what `fetch` has thrown. */
  unreachable(error: unknown): SynodError {
    // A company's proxy has not opened its tunnel to Synod. The text has its own advice, so the usual one is left out.
    const tunnel = tunnelFailureIn(this.#base, error);
    if (tunnel !== null) return withAdvice(this.#networkError(tunnel.text, error), null);

    // Node puts the details into `cause`, and other runtimes into the error itself.
    type Failure = Readonly<Partial<Record<"code" | "message" | "reason", string> & { cause: unknown }>>;
    const outer = Object(error) as Failure;
    const { code = outer.code, message = outer.message, reason = message } = Object(outer.cause) as Failure;
    // Deno's message quotes the URL. A key's name in it could match a pattern below, so the URL is removed.
    const symptom = `${code} ${message}`.replaceAll(/https?:\/\/\S+/g, "");

    // Only the listed failures prove that nothing was sent. After any other, the request may have arrived.
    const advice = wrongAddress.find(([pattern]) => pattern.test(symptom))?.[1];
    this.#wasReached ||= advice === undefined;

    const text = `${reason || code}${this.#wasReached ? "" : `: ${advice}`}`;
    const hasConnected = this.#wasRecognised || tlsFailure.test(symptom);
    const hints = proxyHint(this.#base, hasConnected) + originAdvice(this.#base) + testAdvice(this.#base);
    const failure = this.#networkError(text + hints, error);
    return this.#wasReached ? failure : withAdvice(failure, null);
  }

  #networkError(why: string, cause: unknown): SynodError {
    const outcome = this.#wasReached ? "unknown" : "not-applied";
    return new SynodError("network", `${this.#base} cannot be reached: ${why}`, { retryable: true, outcome, cause });
  }

  /**
   * The error for a call that has used up its timeout of `ms`.
   * @param waitedMs the part of that time which the call has spent behind other calls.
   * @param earlier the error of an earlier attempt, which may explain the timeout.
   */
  late(ms: number, waitedMs: number, earlier: SynodError | undefined): SynodError {
    const wasQueued = waitedMs > ms / 2;
    let text = `${this.#base} did not answer within ${Math.round(ms / 100) / 10} s`;
    if (wasQueued) text += queuedAdvice;
    if (earlier !== undefined) text += `. An earlier attempt ${findings[earlier.code] ?? "failed"}: ${earlier.message}`;
    else if (!this.#wasRecognised) text += this.proxyHint;

    const error = new SynodError("deadline", text + testAdvice(this.#base), { retryable: true, outcome: "unknown" });
    if (wasQueued) return withAdvice(error, null);
    return earlier?.code === "overloaded" ? withAdvice(error, overloadAdvice) : error;
  }

  /** The error for a problem document that Synod has sent. */
  refusal(response: Response, json: Readonly<Record<string, unknown>>): SynodError {
    const error = problem({ ...json, status: response.status, retryAfter: retryAfterOf(response) });

    // When `fetch` follows a redirect, it can drop the API token, and turn a POST into a GET. Synod then refuses the
    // request with one of these statuses, so the message names the redirect.
    const target = redirectOf(this.#base, response);
    if (target === null || ![400, 401, 404, 405].includes(error.status)) return error;
    const hasLostToken = this.#sendsToken && target.origin !== new URL(this.#base).origin;
    const cause = error.status === 401 && hasLostToken ? "a redirect has dropped the API token" : error.message;
    return withAdvice(new SynodError(error.code, cause + redirectAdvice(this.#base, response), error), null);
  }

  /** The error for a response that is not Synod's. */
  foreign(response: ResponseHead, body: string): SynodError {
    const { status } = response;
    const isOutage = this.#meansOutage(status);

    const text = `${this.#base} answered ${status}, but not as Synod does${pageSummary(body)}`;
    const advice =
      testAdvice(this.#base) ||
      redirectAdvice(this.#base, response) ||
      proxyAdvice(status, body) ||
      (isOutage ? "" : ": check the address");
    const hint = this.#wasRecognised ? "" : pageHint(this.#base);

    // Cloudflare's error pages ask for a pause of up to 120 s, although the next request may succeed. So `Retry-After`
    // counts only with these two statuses.
    const details = { retryAfter: status === 429 || status === 503 ? retryAfterOf(response) : 0 };
    const parts = { status, retryable: isOutage, outcome: "unknown", details } as const;
    return new SynodError(isOutage ? "network" : "not-synod", text + advice + hint, parts);
  }

  #meansOutage(status: number): boolean {
    // Proxies send these statuses while Synod is unreachable.
    if ([429, 502, 503, 504].includes(status) || (status >= 520 && status < 530)) return true;
    // Once the address has worked, any other status may pass too. But no retry helps a request that is too large.
    return this.#wasRecognised && !tooLargeStatuses.includes(status);
  }
}

const queuedAdvice =
  ". This is an overload: the call spent most of that time behind other calls, so start fewer at once or raise `timeout`";

const retryAfterOf = ({ headers }: ResponseHead): number => Number(headers?.get("retry-after")) || 0;

const findings: Readonly<Record<string, string>> = {
  overloaded: "found Synod overloaded",
  "catching-up": "found Synod catching up",
  "no-quorum": "found no majority",
};

/** Failures to connect as Node, Deno and Bun name them, with advice. Browsers and Workers hide the cause. */
const wrongAddress: readonly (readonly [RegExp, string])[] = [
  [/ENOTFOUND|EAI_AGAIN|dns error/, "check the host name"],
  [/ECONNREFUSED|Connection ?refused|bad port/i, "check the address, and that Synod runs"],
  [/WRONG_VERSION_NUMBER/, "check the address, because this port does not use TLS"],
  [/CERT_HAS_EXPIRED|CERT_NOT_YET_VALID/, "renew the server's certificate, or correct this machine's clock"],
  [/CERT_ALTNAME/, "use a host name that the server's certificate lists"],
  [
    /CERT_|_CERT|_LEAF_|peer certificate/,
    "check that this machine trusts the server's certificate. In Node, NODE_EXTRA_CA_CERTS adds an authority",
  ],
];

/** Failures that show that a server has accepted the connection. */
const tlsFailure = /WRONG_VERSION_NUMBER|CERT|_LEAF_/;
