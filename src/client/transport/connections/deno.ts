/**
 * The test of connections in Deno, which cannot send a PING or close a connection. It asks for `/livez`, which needs no
 * API token and no replica. If no response at all arrives in time, later requests get a new HTTP client, and so a new
 * connection. Requests that are under way keep theirs.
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

/** Synod may hold a renewal for a second. A test after only one step would double the requests of a lock. */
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

  /** A short step cannot replace the client for good. On a slow line, a new connection needs three round trips. */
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
