/** A client of one namespace in the strict mode, and a server for its pushes and health checks. */
import { randomUUID } from "node:crypto";
import { createServer } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import type { Strict } from "../../support/strict/launcher.ts";
import { invocationsLeftHeader } from "../../support/strict/switches.ts";
import { served, type Served } from "../../support/served.ts";

export interface Reply<Body> {
  readonly status: number;
  readonly body: Body;
}

export class Client {
  readonly url: string;
  readonly region: string;
  readonly #strict: Strict;
  readonly #namespace: string;

  constructor(strict: Strict, namespace: string, region = "wnam") {
    this.#strict = strict;
    this.#namespace = namespace;
    this.url = `${strict.url}/ns/${namespace}`;
    this.region = region;
  }

  /** The same namespace through the gateway of another region. */
  in(region: string): Client {
    return new Client(this.#strict, this.#namespace, region);
  }

  /** @param body text is sent as it is, and anything else as JSON. */
  async once<Body>(method: string, path: string, body?: string | object, key?: string): Promise<Reply<Body>> {
    const headers = new Headers({ "strict-region": this.region });
    if (typeof body === "object") headers.set("content-type", "application/json");
    if (key !== undefined) headers.set("idempotency-key", key);
    const sent = typeof body === "object" ? JSON.stringify(body) : (body ?? null);
    const response = await fetch(this.url + path, { method, headers, body: sent });
    const isJson = response.headers.get("content-type")?.includes("json") === true;
    return { status: response.status, body: (isJson ? await response.json() : await response.text()) as Body };
  }

  /** Repeats the request while Synod is unavailable. @throws {Error} if it is refused. */
  async ask<Body>(method: string, path: string, body?: string | object, key?: string): Promise<Body> {
    for (;;) {
      const reply = await this.once<Body>(method, path, body, key);
      if (reply.status < 300) return reply.body;
      if (reply.status < 500) throw new Error(`${method} ${path}: ${JSON.stringify(reply)}`);
      await sleep(50);
    }
  }

  /** Like `ask`, for a write that must be applied only once. */
  async write<Body>(method: string, path: string, body?: string | object): Promise<Body> {
    return this.ask(method, path, body, randomUUID());
  }

  async holderOf(lock: string): Promise<string | null> {
    return (await this.ask<{ holder: { owner: string } | null }>("GET", `/locks/${lock}`)).holder?.owner ?? null;
  }

  async job(id: string): Promise<{ readonly state: string; readonly attempts: number; readonly result?: unknown }> {
    return this.ask("GET", `/jobs/${id}`);
  }

  /** The checks of all instances of a service. */
  async checksOf(service: string): Promise<readonly Check[]> {
    const { instances } = await this.ask<{ instances: { checks: Check[] }[] }>(
      "GET",
      `/services/${service}?health=any`,
    );
    return instances.flatMap(({ checks }) => checks);
  }

  async statusesOf(service: string): Promise<readonly string[]> {
    return (await this.checksOf(service)).map(({ status }) => status);
  }
}

interface Check {
  readonly status: string;
  readonly output: string;
}

export interface Target extends Served {
  /** The paths of all requests but `OPTIONS`. */
  readonly asked: string[];
  /** These paths get status 500. */
  readonly failing: Set<string>;
}

/** @param before runs before each response, as the code of a Worker. It gets the headers for its own requests. */
export async function startTarget(before?: (headers: Record<string, string>) => Promise<unknown>): Promise<Target> {
  const [asked, failing] = [[] as string[], new Set<string>()];
  const server = createServer(({ method, url = "", headers }, response) => {
    const respond = (): void => void response.writeHead(failing.has(url) ? 500 : 200).end('"fine"');
    if (method === "OPTIONS") return respond();
    asked.push(url);
    const own = { [invocationsLeftHeader]: String(Number(headers[invocationsLeftHeader]) - 1) };
    (before?.(own) ?? Promise.resolve()).then(respond, () => response.destroy());
  });
  return { ...(await served(server)), asked, failing };
}

export const httpCheck = (url: string): object => ({
  address: "127.0.0.1",
  port: 80,
  checks: [{ kind: "http", url, interval: 1 }],
});
