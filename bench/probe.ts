/** Times sequential requests over one persistent connection. Only one is in flight, so the times include no queueing. */
import { once } from "node:events";
import { Agent, request } from "node:http";
import { text } from "node:stream/consumers";

export interface Question {
  readonly method: string;
  readonly url: string;
  readonly body?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Longer than the timeouts of both servers. */
const timeLimitMs = 10_000;

export class Probe {
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 1 });

  /** @returns the ms from the request to the last byte of its answer. Fails unless the request succeeds. */
  async time({ method, url, body, headers }: Question): Promise<number> {
    const begin = performance.now();
    const outgoing = request(url, { method, headers, agent: this.#agent, signal: AbortSignal.timeout(timeLimitMs) });
    outgoing.end(body);
    const [response] = (await once(outgoing, "response")) as [NodeJS.ReadableStream & { readonly statusCode: number }];
    const said = await text(response);
    const ms = performance.now() - begin;
    if (response.statusCode >= 300) throw new Error(`${method} ${url}: ${response.statusCode} ${said.slice(0, 300)}`);
    return ms;
  }

  /** Times `count` sequential requests. */
  async times(count: number, question: (index: number) => Question): Promise<readonly number[]> {
    const times: number[] = [];
    for (let index = 0; index < count; index += 1) times.push(await this.time(question(index)));
    return times;
  }

  close(): void {
    this.#agent.destroy();
  }
}
