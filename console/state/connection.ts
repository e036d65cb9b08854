/**
 * Sends single requests to Synod, and turns each failure into a `SynodError`. The library's `Transport` does that too,
 * but its retries and its code for other runtimes would be an eighth of the console's size.
 */
import { invalid, problem, SynodError } from "../../src/client/error.ts";
import { pageSummary, proxyAdvice, redirectAdvice } from "../../src/client/errors/intermediaries.ts";
import { tooLargeStatuses, type ResponseHead } from "../../src/client/errors/intermediaries.ts";
import { Lifetime } from "../../src/client/lifetime/limited.ts";
import { isProblem } from "../../src/client/transport/recognition.ts";
import type { EventTransport } from "../../src/client/transport/server-events.ts";
import { parseJson } from "../../src/support/json/json-shape.ts";
import { serverUrl } from "./address.ts";
import { path as encoded } from "./names.ts";

export class Connection implements EventTransport {
  readonly lifetime = new Lifetime();
  readonly #base: string;
  readonly #headers: Readonly<Record<string, string>>;
  /** Whether Synod has responded. Afterwards a response that is not Synod's counts as an outage. */
  #wasRecognised = false;

  constructor(token: string | null, namespace: string) {
    this.#base = serverUrl + (namespace === "default" ? "" : encoded`/ns/${namespace}`);
    this.#headers = token === null ? {} : { authorization: `Bearer ${token}` };
  }

  /** @throws {SynodError} `invalid-argument`, `network`, or the reason of the signal. */
  async open(path: string, init: RequestInit & { readonly signal: AbortSignal }): Promise<Response> {
    // The browser would remove a path segment `.` or `..`, and send the request to another route or namespace.
    if (/^[^?]*\/\.\.?([/?]|$)/.test(this.#base + path))
      throw invalid("a URL cannot contain the name . or .., so the console cannot change it");
    const headers = { ...this.#headers, ...(init.headers as Readonly<Record<string, string>> | undefined) };
    try {
      // The browser's cache must neither store data nor replace a request.
      return await fetch(this.#base + path, { ...init, headers, cache: "no-store" });
    } catch (error) {
      throw init.signal.aborted ? init.signal.reason : this.unreachable(error);
    }
  }

  /** @throws {SynodError} if the response is a problem, or not JSON. */
  async jsonIn(response: Response): Promise<unknown> {
    const text = await response.text().catch((error: unknown) => Promise.reject(this.unreachable(error)));
    const value = parseJson(text);
    if (response.ok && value !== undefined) return value;
    if (!isProblem(value)) throw this.foreign(response, text);
    throw problem({ ...value, status: response.status, retryAfter: Number(response.headers.get("retry-after")) || 0 });
  }

  /** A browser does not tell whether the request has left, so the outcome is unknown. */
  unreachable(cause: unknown): SynodError {
    const text = `${serverUrl} cannot be reached: ${cause instanceof Error ? cause.message : String(cause)}`;
    return new SynodError("network", text, { retryable: true, outcome: "unknown", cause });
  }

  /** The error for a response that is not Synod's. */
  foreign(response: ResponseHead, body = ""): SynodError {
    const { status } = response;
    // Proxies send these statuses while Synod is unreachable.
    const isAway =
      /^(429|50[234]|52\d)$/.test(`${status}`) || (this.#wasRecognised && !tooLargeStatuses.includes(status));
    const advice = redirectAdvice(serverUrl, response) || proxyAdvice(status, body);
    const text = `${serverUrl} answered ${status}, but not as Synod does${pageSummary(body)}${advice}`;
    return new SynodError(isAway ? "network" : "not-synod", text, { status, retryable: isAway, outcome: "unknown" });
  }

  mayRetry(error: unknown): boolean {
    return SynodError.is(error) && error.retryable;
  }

  recognise(): void {
    this.#wasRecognised = true;
  }
}
