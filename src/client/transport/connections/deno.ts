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
  init: { readonly client?: HttpClient } = {};
  readonly #url: string;
  readonly #createClient: () => HttpClient;
  /** The request of the running test. */
  #request: AbortController | null = null;

  constructor(base: URL, createClient: () => HttpClient) {
    this.#url = `${base.href.replace(/\/$/, "")}/livez`;
    this.#createClient = createClient;
  }

  test(stepMs: number): void {
    const request = this.#request ?? this.#send();

    // Each overdue response sets its own deadline, so a renewal does not wait for the longer test of another call.
    const cancel = after(Math.max(testSteps * stepMs, limits.leastLivezMs), () => {
      this.#endTest();
      this.init.client?.close();
      this.init = { client: this.#createClient() };
    });
    request.signal.addEventListener("abort", cancel);
  }

  noteResponse(): void {
    this.#endTest();
  }

  #send(): AbortController {
    const request = new AbortController();
    this.#request = request;

    // A failure ends the test too, because Deno itself drops a connection that has failed.
    const end = (): void => {
      if (this.#request === request) this.#endTest();
    };
    fetch(this.#url, { ...this.init, redirect: "manual", signal: request.signal }).then(end, end);
    return request;
  }

  #endTest(): void {
    this.#request?.abort();
    this.#request = null;
  }
}
