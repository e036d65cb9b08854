/**
 * The fixture of the clients: Synod as `npm start` runs it, and the DNS bridge. Uses a temporary directory and free
 * loopback ports. Stops everything that it started, in reverse order.
 */
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { freePort, startSynod } from "../etcd/servers.ts";
import { daemon, type Daemon } from "./programs.ts";
import { startMutant, type Mutant } from "./mutants.ts";

const program = resolve(import.meta.dirname, "../../../src/cli/main.ts");

/** The host name of the TLS proxy that clients of DNS over HTTPS use. */
export const proxyHost = "doh.synod.test";

export class Fixture {
  /** A temporary directory for the tests' files. */
  directory = "";
  /** Synod's URL. */
  url = "";
  /** The bridge's UDP and TCP port. */
  dnsPort = 0;
  readonly #started: (() => Promise<void>)[] = [];

  /** @param dnsPort 0 for a free one. @param mutant a mistake that is made on the way to Synod. */
  async begin(dnsPort = 0, mutant?: Mutant): Promise<this> {
    this.directory = mkdtempSync(join(tmpdir(), "synod-registry-"));
    try {
      // The launcher inherits it. Without a token, requests with other host names are refused.
      process.env["SYNOD_HOSTS"] = proxyHost;
      const synod = await startSynod("--checks", "private");
      this.until(async () => synod.stop());
      this.url = synod.url;
      if (mutant !== undefined) {
        const between = await startMutant(mutant, synod.url);
        this.until(async () => between.stop());
        this.url = between.url;
      }
      const listen = `127.0.0.1:${dnsPort}`;
      const bridge = this.runs(process.execPath, [program, "dns", "--listen", listen, "--from", this.url]);
      this.dnsPort = Number((await bridge.says(/answering DNS on 127\.0\.0\.1:(\d+),/))[1]);
      return this;
    } catch (error) {
      await this.end();
      throw error;
    }
  }

  until(stop: () => Promise<void>): void {
    this.#started.push(stop);
  }

  runs(command: string, args: readonly string[]): Daemon {
    const started = daemon(command, args);
    this.until(async () => started.stop());
    return started;
  }

  async end(): Promise<void> {
    for (const stop of this.#started.splice(0).toReversed()) await stop().catch(() => undefined);
    if (this.directory !== "") rmSync(this.directory, { recursive: true, force: true });
  }

  /** Starts a server that answers with its name, counts requests, and has metrics for Prometheus. */
  async backend(name: string, address = "127.0.0.1", port = 0): Promise<Backend> {
    let asked = 0;
    const server = createServer(({ url }, response) => {
      if (url === "/metrics") return response.end(`backend_requests_total{name="${name}"} ${asked}\n`);
      asked += 1;
      return response.end(`${name}\n`);
    });
    server.listen(port, address);
    await once(server, "listening");
    this.until(async () => {
      server.closeAllConnections();
      server.close();
      await once(server, "close");
    });
    return { name, address, port: (server.address() as AddressInfo).port, asked: () => asked };
  }

  /** As `backend`, at one port of several of the machine's own addresses. */
  async backendsAtOnePort(names: readonly string[]): Promise<readonly Backend[]> {
    for (let attempt = 1; ; attempt += 1) {
      const port = await freePort();
      try {
        const made: Backend[] = [];
        for (const [i, name] of names.entries()) made.push(await this.backend(name, `127.0.0.${11 + i}`, port));
        return made;
      } catch (error) {
        // Another process may have taken the port.
        if (attempt === 5) throw error;
      }
    }
  }
}

export interface Backend {
  readonly name: string;
  readonly address: string;
  readonly port: number;
  readonly asked: () => number;
}

/** Registers through the native API, with a TTL that outlasts the test. @throws {Error} if that fails. */
export async function register(
  url: string,
  service: string,
  id: string,
  instance: Readonly<Record<string, unknown>>,
): Promise<void> {
  const answer = await fetch(`${url}/services/${service}/${id}`, {
    method: "PUT",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ ttl: 3600, ...instance }),
  });
  if (!answer.ok) throw new Error(`${id} was not registered: ${answer.status} ${await answer.text()}`);
}

export async function deregister(url: string, service: string, id: string): Promise<void> {
  const answer = await fetch(`${url}/services/${service}/${id}`, { method: "DELETE" });
  if (!answer.ok) throw new Error(`${id} was not removed: ${answer.status} ${await answer.text()}`);
}

/** Takes an instance out of service, or back, without removing it. */
export async function maintain(url: string, id: string, enable: boolean): Promise<void> {
  const answer = await fetch(`${url}/v1/agent/service/maintenance/${id}?enable=${enable}`, { method: "PUT" });
  if (!answer.ok) throw new Error(`${id} was not maintained: ${answer.status} ${await answer.text()}`);
}

/** The input of each client's test. */
export interface Setting {
  readonly fixture: Fixture;
  /** Includes the slow cases, and uses larger counts. */
  readonly long: boolean;
  /** The mistake that the proxy makes. */
  readonly mutant?: Mutant;
}
