/**
 * Tests whether Deno's connection to Synod has died. `connections.ts` explains the problem, and the unit "step".
 *
 * Deno can neither send a PING nor close a connection. But each HTTP client has its own connections. So the test asks
 * for `/livez`, which needs no API token and no replica:
 * 1. If nothing arrives for two steps, further requests use a spare client, and so a new connection.
 * 2. If nothing arrives for two of the longest steps, the spare client replaces the old one for good.
 * 3. If any response arrives through the old client before that, the test ends, and the spare client is closed.
 *
 * Requests that are under way keep their connection.
 */
import { connectionLimits as limits } from "../../../support/limits/connections.ts";
import { after } from "../../lifetime/limited.ts";
import type { Tester } from "./tester.ts";

interface HttpClient {
  close(): void;
}

interface Init {
  readonly client?: HttpClient;
}

interface Platform {
  readonly Deno?: { readonly createHttpClient?: (options: object) => HttpClient };
}

/**
 * Synod may hold a renewal for a second. If that counted as overdue, each renewal would cause a test, which is a billed
 * request.
 */
const overdueSteps = 2;
const testSteps = 2;

export function denoTester(base: URL): Tester | null {
  const createClient = (globalThis as Platform).Deno?.createHttpClient;
  return createClient === undefined ? null : new DenoTester(base, () => createClient({}));
}

class DenoTester implements Tester {
  readonly overdueSteps = overdueSteps;
  readonly #url: string;
  readonly #createClient: () => HttpClient;
  /** Undefined stands for Deno's own client. */
  #client: HttpClient | undefined;
  /** Serves the requests that cannot wait for the end of the running test. */
  #spareClient: HttpClient | undefined;
  /** The request of the running test. */
  #request: AbortController | null = null;

  constructor(base: URL, createClient: () => HttpClient) {
    this.#url = `${base.href.replace(/\/$/, "")}/livez`;
    this.#createClient = createClient;
  }

  get init(): Init {
    const client = this.#spareClient ?? this.#client;
    return client === undefined ? {} : { client };
  }

  /**
   * With a short step, a slow line looks dead too, and a new connection would cost it three round trips. So this timer
   * only opens the spare client. The timer of `#send` decides for good.
   */
  test(stepMs: number): void {
    const request = this.#request ?? this.#send();

    const cancel = after(Math.max(testSteps * stepMs, limits.leastLivezMs), () => {
      this.#spareClient ??= this.#createClient();
    });
    request.signal.addEventListener("abort", cancel);
  }

  noteResponse({ client }: Init = {}): void {
    if (client === this.#client) this.#endTest();
  }

  /** Sends the request for `/livez`. Its signal aborts when the test ends, which also cancels the timers. */
  #send(): AbortController {
    const request = new AbortController();
    this.#request = request;

    const cancel = after(testSteps * limits.longestStepMs, () => this.#replaceClient());
    request.signal.addEventListener("abort", cancel);

    // A failure ends the test too, because Deno itself drops a connection that has failed.
    const end = (): void => {
      if (this.#request === request) this.#endTest();
    };
    fetch(this.#url, { ...this.init, redirect: "manual", signal: request.signal }).then(end, end);
    return request;
  }

  #replaceClient(): void {
    this.#client?.close();
    this.#client = this.#spareClient ?? this.#createClient();
    this.#spareClient = undefined;
    this.#endTest();
  }

  #endTest(): void {
    this.#request?.abort();
    this.#request = null;

    this.#spareClient?.close();
    this.#spareClient = undefined;
  }
}
