/** Sends requests to the gateways of a deployment, and repeats them until their outcome is known. */
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { Json } from "../recorded/json.ts";
import type { Deployment, Region } from "./deployment.ts";

/** How long anything may take, far more than on a busy machine. */
const patienceMs = 180_000;
const attemptMs = 15_000;
const pauseMs = 25;

export interface Reply {
  /** 0: no response. */
  readonly status: number;
  readonly text: string;
  readonly json: Json;
  /** The region of the replica that answered. */
  readonly region: string | null;
  readonly revision: number;
}

type Headers = Readonly<Record<string, string>>;

/** A broken guarantee. */
export class Violation extends Error {
  override readonly name = "Violation";
}

export const isFinal = ({ status }: Reply): boolean => status !== 0 && status !== 429 && status < 500;

/** @throws {Violation} unless the reply has one of these statuses. */
export function expectStatus(reply: Reply, what: string, ...statuses: readonly number[]): Reply {
  if (statuses.includes(reply.status)) return reply;
  throw new Violation(`${what}: ${reply.status} from ${reply.region} ${reply.text.slice(0, 300)}`);
}

export class Caller {
  readonly #deployment: Deployment;
  readonly #signal: AbortSignal;
  /** The number of responses so far, and of the attempts that have failed. */
  responses = 0;
  failures = 0;
  #turn = 0;
  #lastFailure = "none";

  /** @param signal ends all waiting with its reason. */
  constructor(deployment: Deployment, signal: AbortSignal) {
    this.#deployment = deployment;
    this.#signal = signal;
  }

  /** One attempt. @param line method and path. @param body text is sent as it is, an object as JSON. */
  async once(region: Region, line: string, body?: string | object, headers: Headers = {}): Promise<Reply> {
    const [method = "", path = ""] = line.split(" ");
    const reply = await fetch(`${this.#deployment.urlOf(region)}${path}`, {
      method,
      headers: typeof body === "object" ? { ...headers, "content-type": "application/json" } : headers,
      body: typeof body === "object" ? JSON.stringify(body) : (body ?? null),
      signal: AbortSignal.timeout(attemptMs),
    })
      .then(replyOf)
      .catch((error: unknown): Reply => ({ status: 0, text: String(error), json: null, region: null, revision: 0 }));
    if (reply.status !== 0) this.responses += 1;
    if (!isFinal(reply)) {
      this.failures += 1;
      this.#lastFailure = `${line} at ${region}: ${reply.status} ${reply.text.slice(0, 400)}`;
    }
    return reply;
  }

  /** Tries the gateways in turn. */
  async send(line: string, body?: string | object, headers: Headers = {}): Promise<Reply> {
    return this.until(`${line} is answered`, async () => {
      const { running } = this.#deployment;
      this.#turn += 1;
      const region = running[this.#turn % running.length];
      const reply = region === undefined ? null : await this.once(region, line, body, headers);
      return reply !== null && isFinal(reply) && reply;
    });
  }

  /** The same for a write that must take effect once. */
  async write(line: string, body?: string | object, headers: Headers = {}): Promise<Reply> {
    return this.send(line, body, { ...headers, "idempotency-key": randomUUID() });
  }

  /** Polls. @returns the first result that is not false. */
  async until<Result>(what: string, attempt: () => Promise<Result | false> | Result | false): Promise<Result> {
    const deadline = performance.now() + patienceMs;
    for (;;) {
      this.#signal.throwIfAborted();
      const result = await attempt();
      if (result !== false) return result;
      if (performance.now() > deadline) {
        throw new Violation(`waited in vain until ${what}. The last failure: ${this.#lastFailure}`);
      }
      await sleep(pauseMs);
    }
  }
}

async function replyOf(response: Response): Promise<Reply> {
  const { status, headers } = response;
  const text = await response.text();
  const json = headers.get("content-type")?.includes("json") === true ? (JSON.parse(text) as Json) : null;
  return { status, text, json, region: headers.get("synod-region"), revision: Number(headers.get("synod-revision")) };
}
