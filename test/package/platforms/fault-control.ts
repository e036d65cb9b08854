/**
 * The server side of `suite/`: a real Synod, a faulty proxy for each case, and an HTTP interface through which a case
 * in any runtime injects faults. The path names a method of `FaultControl`, and the body has its arguments.
 */
import { rmSync } from "node:fs";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { findPort } from "../../../src/launcher/ports.ts";
import { startSingle } from "../../../src/launcher/single.ts";
import { FaultyProxy } from "../../support/processes/faulty-proxy.ts";
import { served, type Served } from "../../support/served.ts";
import type { FaultControl } from "./suite/fixture.ts";

export async function startFaultControl(dataDir: string): Promise<Served> {
  const options = { dataDir, port: await findPort(), environment: { SYNOD_ORIGINS: "*" } };
  let synod = await startSingle(options);
  let proxy = await FaultyProxy.start(synod.url);
  const proxies = [proxy];
  // A browser's preflight requests are not the client's.
  const requests = (text: string) => proxy.to(text).filter(({ method }) => method !== "OPTIONS");
  const control: FaultControl = {
    async open() {
      // Earlier proxies stay open: closing them would hide a connection that the client has leaked.
      proxy = await FaultyProxy.start(synod.url);
      return { url: proxy.url, direct: synod.url, namespace: `case-${proxies.push(proxy)}` };
    },
    async fail(fault, times) {
      let left = times ?? Infinity;
      proxy.faultOf = ({ method }) => (method !== "OPTIONS" && (left -= 1) >= 0 ? fault : undefined);
    },
    async heal() {
      proxy.faultOf = () => undefined;
    },
    async silence() {
      proxy.isSilent = true;
      proxy.faultOf = () => void (proxy.isSilent = false);
    },
    cut: async () => proxy.cut(),
    endAnswers: async () => proxy.endAnswers(),
    statuses: async (text) => requests(text).map(({ status }) => status ?? 0),
    ended: async (text) => {
      await Promise.all(requests(text).map(async ({ ended }) => ended));
    },
    unusedUrl: async () => `http://127.0.0.1:${await findPort()}`,
    async restart(data) {
      process.kill(synod.pid, "SIGKILL");
      await synod.stop();
      if (data === "emptied") rmSync(dataDir, { recursive: true });
      synod = await startSingle(options);
    },
  };
  const server = await served(
    createServer((request, response) => {
      const method = control[request.url?.slice(1) as keyof FaultControl] as (...args: unknown[]) => Promise<unknown>;
      void json(request).then(async (args) => {
        const result = await method(...(args as unknown[]));
        response
          .writeHead(200, { "access-control-allow-origin": "*", connection: "close" })
          .end(JSON.stringify(result ?? null));
      });
    }),
  );
  return {
    url: server.url,
    async stop() {
      for (const one of proxies) one.close();
      await Promise.all([server.stop(), synod.stop()]);
    },
  };
}
