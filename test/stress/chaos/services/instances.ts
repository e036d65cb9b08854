/**
 * The instances of one service as HTTP servers on this machine. Half of them have a ttl, which an agent for each region
 * renews. The others have an HTTP check, which Synod runs. They stop and restart on request.
 */
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { pause } from "../clients/pause.ts";

export const service = "shop";
/** The ttl, and how often agents renew, in s. */
const ttl = 10;
const renewEveryMs = 2_500;
const timeLimitMs = 2_000;

export interface Instance {
  readonly name: string;
  readonly region: string;
  readonly isChecked: boolean;
  readonly port: number;
  server: Server;
  /** When it died. Null while it lives. */
  deadSince: number | null;
  /** Whether a lookup has returned it since it started. */
  isKnown: boolean;
  registered: boolean;
}

export class Instances {
  readonly all: readonly Instance[];
  readonly #gateways: ReadonlyMap<string, string>;
  #ending = false;
  readonly #agents: readonly Promise<void>[];

  private constructor(all: readonly Instance[], gateways: ReadonlyMap<string, string>) {
    this.all = all;
    this.#gateways = gateways;
    this.#agents = [...gateways.keys()].map(async (region) => this.#renewAll(region));
  }

  static async start(count: number, gateways: ReadonlyMap<string, string>): Promise<Instances> {
    const regions = [...gateways.keys()];
    const all = await Promise.all(
      Array.from({ length: count }, async (_, at): Promise<Instance> => {
        const server = await listen(0);
        const { port } = server.address() as AddressInfo;
        const region = regions[at % regions.length] ?? "";
        const isChecked = at % 2 === 0;
        const name = `${isChecked ? "checked" : "renewed"}-${at}`;
        return { name, region, isChecked, port, server, deadSince: null, isKnown: false, registered: false };
      }),
    );
    return new Instances(all, gateways);
  }

  /** The instance stops answering, and is no longer renewed. */
  kill(one: Instance): void {
    one.deadSince = performance.now();
    one.server.close();
    one.server.closeAllConnections();
  }

  async revive(one: Instance): Promise<void> {
    one.server = await listen(one.port);
    one.isKnown = false;
    one.registered = false;
    one.deadSince = null;
  }

  async stop(): Promise<void> {
    this.#ending = true;
    await Promise.all(this.#agents);
    for (const one of this.all) if (one.deadSince === null) this.kill(one);
  }

  /** The agent of a region: registers its living instances, and renews those with a ttl. */
  async #renewAll(region: string): Promise<void> {
    const near = [...this.#gateways.keys()].toSorted((a, b) => Number(b === region) - Number(a === region));
    while (!this.#ending) {
      const living = this.all.filter((one) => one.region === region && one.deadSince === null);
      const due = living.filter(({ registered, isChecked }) => !registered || !isChecked);
      for (const gateway of near) if (due.length === 0 || (await this.#register(gateway, due))) break;
      await pause(renewEveryMs);
    }
  }

  async #register(gateway: string, due: readonly Instance[]): Promise<boolean> {
    const register = due.map(({ name, region, port, isChecked }) => {
      const url = `http://127.0.0.1:${port}/health`;
      const check = { kind: "http", url, interval: 3, failuresBeforeCritical: 2 };
      const life = isChecked ? { checks: [check] } : { ttl };
      return { service, instance: name, address: "127.0.0.1", port, region, ...life };
    });
    try {
      const response = await fetch(`${this.#gateways.get(gateway)}/services`, {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify({ register }),
        signal: AbortSignal.timeout(timeLimitMs),
      });
      const said = (await response.json()) as { readonly register?: readonly { readonly status: number }[] };
      for (const [at, { status }] of (said.register ?? []).entries()) {
        const one = due[at];
        if (one !== undefined && status < 300) one.registered = true;
      }
      return response.ok;
    } catch {
      return false;
    }
  }
}

async function listen(port: number): Promise<Server> {
  const server = createServer((_, response) => response.end("well\n"));
  await new Promise<void>((resolve, reject) => {
    server.once("error", reject);
    server.listen(port, "127.0.0.1", resolve);
  });
  return server;
}
