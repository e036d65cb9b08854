/** What the messages of streams cost while they wait for their clients. */
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import { connect } from "node:http2";
import { json } from "node:stream/consumers";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { encode } from "../../../../src/bridges/etcd/codec.ts";
import { etcdLimits } from "../../../../src/bridges/etcd/limits.ts";
import { serveEtcd } from "../../../../src/bridges/etcd/server.ts";
import { Unsent, type ResponseStream } from "../../../../src/bridges/etcd/unsent.ts";
import { EtcdCalls } from "../../../support/etcd-calls.ts";
import { served } from "../../../support/served.ts";

function limit(changed: Partial<Record<keyof typeof etcdLimits, number>>): void {
  const before = { ...etcdLimits };
  Object.assign(etcdLimits, changed);
  onTestFinished(() => void Object.assign(etcdLimits, before));
}

const event = (bytes: number): Buffer => encode("Event", { kv: { value: Buffer.alloc(bytes) } });

/** Writes one message to a new stream, whose client reads when `read` is called. */
function written(unsent: Unsent, ...events: readonly Buffer[]) {
  const stream = { chunks: [] as Buffer[], read: (): void => undefined, isSent: false, isReset: false, size: 0 };
  const target = {
    write(chunk: Buffer, sent?: () => void) {
      stream.chunks.push(chunk);
      stream.read = sent ?? stream.read;
    },
    close: () => void (stream.isReset = true),
  };
  const message = { watch_id: "3", events };
  stream.size = unsent.write(
    target as unknown as ResponseStream,
    "WatchResponse",
    message,
    () => (stream.isSent = true),
  );
  const [bytes, expected] = [Buffer.concat(stream.chunks), encode("WatchResponse", message)];
  expect([bytes[0], bytes.readUInt32BE(1), stream.size]).toEqual([0, expected.length, bytes.length]);
  expect(bytes.subarray(5).equals(expected)).toBe(true);
  return stream;
}

it("[I18] streams share the buffer of the same events until the last one has sent it", () => {
  const [unsent, a, b, c] = [new Unsent(), event(5_000), event(1), event(2)];
  const [first, second] = [written(unsent, a, b), written(unsent, a, b)];
  const others = [written(unsent, a), written(unsent, a, c), written(unsent, a, b, c)];
  expect(second.chunks[1]).toBe(first.chunks[1]);
  first.read();
  const third = written(unsent, a, b);
  expect(third.chunks[1]).toBe(first.chunks[1]);
  for (const stream of [second, third]) stream.read();
  expect(written(unsent, a, b).chunks[1]).not.toBe(first.chunks[1]);
  expect(written(unsent, a).chunks[1]).toBe(others[0]?.chunks[1]);
  expect([first.isSent, others[0]?.isSent, written(unsent, b).chunks.length]).toEqual([true, false, 1]);
});

it("[I18] above the limit, the streams that have waited longest are reset after 10 s", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  limit({ unsentBytes: 35_000 });
  const [unsent, shared] = [new Unsent(), event(10_000)];
  written(unsent, event(10_000)).read();
  const streams = [shared, shared, event(10_000), event(10_000), event(10_000)].map((one) => written(unsent, one));
  const writeAfter = (ms: number): readonly boolean[] => {
    vi.advanceTimersByTime(ms);
    written(unsent, event(4_500)).read();
    return streams.map(({ isReset }) => isReset);
  };
  expect(writeAfter(9_999)).not.toContain(true);
  expect(writeAfter(1)).toEqual([true, true, false, false, false]);
  // A reset also ends the write.
  for (const stream of streams.slice(0, 2)) stream.read();
  streams.push(written(unsent, event(10_000)));
  expect(writeAfter(0)).toEqual([true, true, true, false, false, false]);
});

describe("through the gRPC library", () => {
  const watch = { create_request: { key: "YQ==" } };

  /** A bridge in front of a server that only serves watches of one key. */
  async function bridged() {
    let revision = 1;
    const feed = Promise.withResolvers<ServerResponse>();
    const line = (fields: object): string => `${JSON.stringify({ result: { header: { revision }, ...fields } })}\n`;
    const synod = await served(
      createServer((request, response) => {
        void json(request).then((body) =>
          "synod_once" in Object(body) ? response.end(line({})) : feed.resolve(response),
        );
      }),
    );
    const log = vi.fn();
    const bridge = await serveEtcd({ listen: { address: "127.0.0.1", port: 0 }, from: synod.url, log });
    const client = new EtcdCalls(bridge.url);
    onTestFinished(async () => {
      client.close();
      await Promise.all([bridge.stop(), synod.stop()]);
    });
    const reader = client.open("Watch", [watch]);
    await expect.poll(() => reader.received).toHaveLength(1);
    const put = async (length = 1_000_000): Promise<void> => {
      revision += 1;
      const kv = { key: "YQ==", mod_revision: revision, value: "v".repeat(length) };
      (await feed.promise).write(line({ events: [{ kv }] }));
      await expect.poll(() => reader.received).toHaveLength(revision);
    };
    return { bridge, client, put, log };
  }

  it("[I18] a reset stream gets UNAVAILABLE, and the others of its connection continue", async () => {
    limit({ unsentBytes: 1_000_000, stalledMs: 0 });
    const { client, put } = await bridged();
    const stalled = client.open("Watch", [watch]);
    await expect.poll(() => stalled.received).toHaveLength(1);
    stalled.call.pause();
    // The client's library takes 16 messages.
    for (let count = 0; count < 22; count += 1) await put();
    stalled.call.resume();
    expect(await stalled.status).toMatch(/^14 /);
  });

  it("a stream whose deadline passes while a message waits gets no further one, and then its status", async () => {
    const { bridge, put, log } = await bridged();
    const session = connect(bridge.url, { settings: { initialWindowSize: 100 } });
    onTestFinished(() => session.destroy());
    const timers = vi.spyOn(globalThis, "setTimeout");
    onTestFinished(() => timers.mockRestore());
    const stream = session.request({
      ":method": "POST",
      ":path": "/etcdserverpb.Watch/Watch",
      "content-type": "application/grpc",
      "grpc-timeout": "1H",
    });
    const request = encode("WatchRequest", watch);
    stream.write(Buffer.concat([Buffer.from([0, 0, 0, 0, request.length]), request]));
    await once(stream.pause(), "response");
    await put(10_000);
    timers.mock.calls.find(([, ms]) => ms === 3_600_000)?.[0]();
    await put(10_000);
    const [trailers] = (await once(stream.resume(), "trailers")) as [object];
    expect(trailers).toMatchObject({ "grpc-status": "4" });
    expect(log).not.toHaveBeenCalled();
  });
});
