/** A slow uplink: a TCP proxy whose connections share one rate towards the server. Responses are not slowed. */
import { on, once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { pipeline } from "node:stream/promises";
import { setTimeout as sleep } from "node:timers/promises";
import type { Resources } from "../../test/support/measuring/resources.ts";

/** The connections take turns with pieces of this size. */
const pieceBytes = 4_096;

export interface Uplink {
  readonly url: string;
  /** The bytes that have crossed the line so far. */
  readonly bytes: () => number;
}

export async function startUplink(resources: Resources, target: string, mbit: number): Promise<Uplink> {
  const bytesPerMs = (mbit * 1_000) / 8;
  let bytes = 0;
  let freeAt = 0;

  /** Data that still waits for the line is dropped when its client hangs up. */
  async function* paced(client: Socket): AsyncGenerator<Buffer> {
    for await (const [chunk] of on(client, "data", { close: ["close"] }) as AsyncIterable<[Buffer]>) {
      for (let at = 0; at < chunk.length && !client.destroyed; at += pieceBytes) {
        const piece = chunk.subarray(at, at + pieceBytes);
        const now = performance.now();
        freeAt = Math.max(freeAt, now) + piece.length / bytesPerMs;
        await sleep(freeAt - now);
        bytes += piece.length;
        yield piece;
      }
    }
  }

  const proxy = createServer({ noDelay: true }, (client) => {
    const server = connect({ port: Number(new URL(target).port), host: "127.0.0.1", noDelay: true });
    // Clients abort late attempts, so broken connections are expected.
    pipeline(paced(client), server, client).catch(() => undefined);
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  resources.add(() => void proxy.close());
  return { url: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`, bytes: () => bytes };
}
