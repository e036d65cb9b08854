/** A client of the Kubernetes API server, with the few fields that the checks read. */
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";

export interface Resource {
  readonly metadata: { readonly name: string; readonly resourceVersion: string; readonly continue?: string };
  readonly spec?: Readonly<Record<string, unknown>>;
  readonly data?: Readonly<Record<string, string>>;
}

export interface List extends Resource {
  readonly items: readonly Resource[];
}

export interface Watch {
  /** `ADDED name`, `MODIFIED name` and so on, as they arrive. The last one is `ENDED` if the stream ends. */
  readonly events: readonly string[];
  readonly close: () => void;
}

export class Api {
  readonly #url: string;
  readonly #ca: Buffer;
  readonly #token: string;

  constructor(url: string, ca: Buffer, token: string) {
    this.#url = url;
    this.#ca = ca;
    this.#token = token;
  }

  async send(method: string, path: string, body?: object): Promise<{ readonly status: number; readonly text: string }> {
    const response = await this.#open(method, path, AbortSignal.timeout(120_000), body);
    return { status: response.statusCode ?? 0, text: await text(response) };
  }

  /** @throws {Error} unless the request succeeds. */
  async call<Result = Resource>(method: string, path: string, body?: object): Promise<Result> {
    const { status, text: said } = await this.send(method, path, body);
    if (status >= 300) throw new Error(`${method} ${path}: ${status} ${said.slice(0, 500)}`);
    return JSON.parse(said) as Result;
  }

  async list(path: string): Promise<List> {
    return this.call<List>("GET", path);
  }

  /** @param between runs after each page but the last. */
  async pages(path: string, limit: number, between?: () => Promise<unknown>): Promise<readonly List[]> {
    const pages = [await this.list(`${path}?limit=${limit}`)];
    for (let next = pages[0]?.metadata.continue; next !== undefined; next = pages.at(-1)?.metadata.continue) {
      await between?.();
      pages.push(await this.list(`${path}?limit=${limit}&continue=${next}`));
    }
    return pages;
  }

  /** Watches the changes from now on. */
  async watch(path: string): Promise<Watch> {
    const { resourceVersion } = (await this.list(path)).metadata;
    const closing = new AbortController();
    const response = await this.#open("GET", `${path}?watch=true&resourceVersion=${resourceVersion}`, closing.signal);
    const events: string[] = [];
    createInterface({ input: response })
      .on("line", (line) => {
        const { type, object } = JSON.parse(line) as { readonly type: string; readonly object: Resource };
        events.push(`${type} ${object.metadata.name}`);
      })
      .on("error", () => undefined);
    response.on("close", () => events.push("ENDED"));
    return { events, close: () => closing.abort() };
  }

  /** The sum of a counter of `/metrics`, over the series that have all of `labels`. */
  async counter(name: string, ...labels: readonly string[]): Promise<number> {
    return (await this.send("GET", "/metrics")).text
      .split("\n")
      .filter((line) => line.startsWith(`${name}{`) && labels.every((label) => line.includes(label)))
      .reduce((sum, line) => sum + Number(line.slice(line.lastIndexOf(" "))), 0);
  }

  async #open(method: string, path: string, signal: AbortSignal, body?: object): Promise<IncomingMessage> {
    const headers = {
      authorization: `Bearer ${this.#token}`,
      "content-type": method === "PATCH" ? "application/merge-patch+json" : "application/json",
    };
    const sent = request(this.#url + path, { method, headers, ca: this.#ca, signal });
    sent.end(body === undefined ? undefined : JSON.stringify(body));
    const [response] = (await once(sent, "response")) as [IncomingMessage];
    // Later errors also end the response.
    sent.on("error", () => undefined);
    return response;
  }
}
