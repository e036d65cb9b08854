/** Runs the bridge's server between a gRPC client and an HTTP server that a test scripts. */
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { text } from "node:stream/consumers";
import { onTestFinished } from "vitest";
import { etcdLimits } from "../../../../src/bridges/etcd/limits.ts";
import { serveEtcd, type EtcdOptions } from "../../../../src/bridges/etcd/server.ts";
import { EtcdCalls } from "../../../support/etcd-calls.ts";
import { served } from "../../../support/served.ts";

export type Script = (response: ServerResponse, path: string, request: IncomingMessage) => unknown;

export function limit(changed: Partial<Record<keyof typeof etcdLimits, number>>): void {
  const before = { ...etcdLimits };
  Object.assign(etcdLimits, changed);
  onTestFinished(() => void Object.assign(etcdLimits, before));
}

export async function bridged(
  script: Script = (response) => response.end("{}"),
  options: Partial<EtcdOptions> = {},
  namespacePath = "/ns/a",
) {
  const seen: { path: string; token: string | undefined; body: string; port: number | undefined }[] = [];
  const synod = await served(
    createServer((request, response) => {
      const { url: path = "", headers, socket } = request;
      void text(request).then((body) => {
        seen.push({ path, token: headers.authorization, body, port: socket.remotePort });
        return script(response, path, request);
      });
    }),
  );
  const lines: string[] = [];
  const log = (line: string): void => void lines.push(line.replace(synod.url, "URL"));
  const bridge = await serveEtcd({
    listen: { address: "127.0.0.1", port: 0 },
    from: synod.url + namespacePath,
    log,
    ...options,
  });
  const client = new EtcdCalls(bridge.url);
  onTestFinished(async () => {
    client.close();
    await Promise.all([bridge.stop(), synod.stop()]);
  });
  return { synod, bridge, client, seen, lines, port: Number(new URL(bridge.url).port) };
}
