/** Runs a test's own server or a real Synod on loopback. */
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import type { Server } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Server as TlsServer } from "node:tls";
import { startSingle } from "../../src/launcher/single.ts";

export interface Served {
  readonly url: string;
  readonly stop: () => Promise<void>;
}

/** Starts the server on a free port. */
export async function served(server: Server): Promise<Served> {
  // Node closes an idle connection after 6 s, and workerd reuses one for 5 s. If this process is held up for the second
  // between, it closes a connection that has an unread request. The Worker's `fetch` then fails, and is not repeated.
  server.keepAliveTimeout = 0;
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  return {
    url: `${server instanceof TlsServer ? "https" : "http"}://127.0.0.1:${(server.address() as AddressInfo).port}`,
    async stop() {
      server.closeAllConnections();
      server.close();
      await once(server, "close");
    },
  };
}

interface ServedOptions {
  /** The variables of a deployment. */
  readonly environment?: Readonly<Record<string, string>>;
  /** Lets health checks and pushes call loopback, as `--checks private` does. */
  readonly checkPrivate?: boolean;
  /** Receives each line of the server's log. */
  readonly log?: (line: string) => void;
}

/** Starts Synod as `npm start` does. `stop` deletes its data. */
export async function servedSynod(options: ServedOptions = {}): Promise<Served & { readonly pid: number }> {
  const directory = mkdtempSync(join(tmpdir(), "synod-served-"));
  const synod = await startSingle({ dataDir: join(directory, "data"), port: 0, ...options });
  return {
    url: synod.url,
    pid: synod.pid,
    async stop() {
      await synod.stop();
      rmSync(directory, { recursive: true, force: true });
    },
  };
}
