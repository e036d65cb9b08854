/** A proxy between a program and Synod that forwards requests and drops selected answers. */
import { once } from "node:events";
import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";

export interface LossyProxy {
  readonly url: string;
  /** Breaks all connections that are open. */
  readonly cut: () => void;
  /** Breaks all connections, and refuses new ones. */
  readonly close: () => void;
  /** Accepts connections again after `close`, at the same address. */
  readonly reopen: () => Promise<void>;
}

/** @param loses is asked before a request is passed on: whether Synod's answer to it gets lost. */
export async function lossyProxy(
  target: string,
  loses: (method: string, path: string) => boolean | Promise<boolean>,
): Promise<LossyProxy> {
  const server = createServer((asked, answer) => {
    const { method = "", url: path = "", headers } = asked;
    const fail = (): unknown => asked.socket.destroy();
    Promise.resolve(loses(method, path)).then((lost) => {
      const passed = request(target + path, { method, headers }, (answered) => {
        if (lost) return void fail();
        answer.writeHead(answered.statusCode ?? 500, answered.headers);
        answered.on("error", fail).pipe(answer);
      });
      passed.on("error", fail);
      answer.on("close", () => passed.destroy());
      asked.pipe(passed);
    }, fail);
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  return {
    url: `http://127.0.0.1:${port}`,
    cut: () => server.closeAllConnections(),
    close() {
      server.close();
      server.closeAllConnections();
    },
    async reopen() {
      server.listen(port, "127.0.0.1");
      await once(server, "listening");
    },
  };
}
