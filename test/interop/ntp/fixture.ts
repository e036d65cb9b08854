/** Starts the NTP bridge under test, and a fake Synod with configurable clocks. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import { served, type Served } from "../../support/served.ts";
import { commandOrSources } from "../../support/shared-builds.ts";
import { freeUdpPort } from "./tools.ts";

/** @param ahead each region's offset from this machine's clock in ms, or null if its time is unknown. */
export async function fakeSynod(ahead: Readonly<Record<string, number | null>>): Promise<Served> {
  const server = createServer(({ url = "" }, response) => {
    const { pathname, searchParams } = new URL(url, "http://synod.test");
    response.setHeader("content-type", "application/json");
    if (pathname === "/time/regions") {
      response.end(JSON.stringify({ regions: Object.keys(ahead).map((region) => ({ region })) }));
      return;
    }
    const by = ahead[searchParams.get("region") ?? ""] ?? null;
    if (by === null) {
      response.writeHead(503).end('{"code":"clock-unsynchronised","detail":"feigned","leap":3}');
      return;
    }
    const now = Date.now() + by;
    const t1 = searchParams.get("t1");
    const worth = { tick_ms: 1, leap: 0, stratum: 3, root_delay_ms: 0, root_dispersion_ms: 27 };
    response.end(JSON.stringify({ t1, t2: now, t3: now, ...worth }));
  });
  return served(server);
}

export interface Bridge {
  readonly port: number;
  readonly log: () => string;
  /** Resolves when the log contains the text. */
  readonly says: (text: string) => Promise<void>;
  readonly stop: () => Promise<number | null>;
}

export async function startBridge(from: string, port?: number): Promise<Bridge> {
  const program = await commandOrSources();
  const chosen = port ?? (await freeUdpPort());
  const listen = `127.0.0.1:${chosen}`;
  const child = spawn(process.execPath, [program, "ntp", "--listen", listen, "--from", from], {
    stdio: ["ignore", "ignore", "pipe"],
  });
  let log = "";
  child.stderr.on("data", (bytes: Buffer) => (log += bytes.toString()));
  const ended = once(child, "close").then(([code]) => code as number | null);
  return {
    port: chosen,
    log: () => log,
    async says(text) {
      while (!log.includes(text)) {
        if (child.exitCode !== null || child.signalCode !== null)
          throw new Error(`the bridge never said "${text}":\n${log}`);
        await new Promise((resolve) => setTimeout(resolve, 50));
      }
    },
    async stop() {
      child.kill("SIGTERM");
      return ended;
    },
  };
}
