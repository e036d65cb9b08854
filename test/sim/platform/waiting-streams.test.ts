/** A stream that waits keeps no copy of what it has sent, and only the encoded form of what it sends. Measures the heap. */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, it } from "vitest";
import { Gateway } from "../../support/gateway/permissions.ts";

const [instances, outputBytes, valueBytes, streams] = [100, 4000, 400_000, 10];

function measureLiveBytes(): number {
  setFlagsFromString("--expose-gc");
  const collectGarbage = runInNewContext("gc") as () => void;
  // The second collection finishes freeing the array buffers.
  collectGarbage();
  collectGarbage();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

/** @returns the bytes that one stream keeps after its client has read up to `end`. */
async function measureStream({ root }: Gateway, lineOf: (index: number) => string, end: string): Promise<number> {
  const readers: ReadableStreamDefaultReader<Uint8Array>[] = [];
  const follow = async (index: number): Promise<void> => {
    const reader = ((await root.open(lineOf(index))).body as ReadableStream<Uint8Array>).getReader();
    readers.push(reader);
    let text = "";
    while (!text.includes(end)) text += new TextDecoder().decode((await reader.read()).value);
    expect(text.length).toBeGreaterThan(valueBytes);
    void reader.read();
    await new Promise(setImmediate);
  };
  // The first stream also compiles code and fills caches.
  await follow(0);
  const before = measureLiveBytes();
  for (let index = 1; index <= streams; index += 1) await follow(index);
  const after = measureLiveBytes();
  for (const reader of readers) await reader.cancel();
  return (after - before) / streams;
}

it("[L45] streams of a service keep neither its state nor the outputs of its checks", async () => {
  const gateway = new Gateway();
  const { root } = gateway;
  for (let index = 0; index < instances; index += 1) {
    const ID = `web-${index}`;
    const Check = { CheckID: ID, Name: ID, ServiceID: ID, Status: "passing", Output: ID.padEnd(outputBytes, "x") };
    await root.must("PUT /v1/catalog/register", {
      Node: ID,
      Address: "127.0.0.1",
      Service: { Service: "web", ID },
      Check,
    });
  }
  const bytes = await measureStream(gateway, () => "GET /services/web/events", "event: ready");
  expect(bytes).toBeLessThan((instances * outputBytes) / 2);
});

it("[L45] watches keep no events that their clients have read", async () => {
  const gateway = new Gateway();
  for (let index = 0; index <= streams; index += 1) await gateway.root.must(`PUT /kv/${index}`, "x".repeat(valueBytes));
  const bytes = await measureStream(gateway, (index) => `GET /watch?key=${index}&revision=1`, '"more":false');
  expect(bytes).toBeLessThan(valueBytes / 2);
});

const range = { key: btoa("key"), start_revision: 1 };

it.for([
  ["GET /watch?key=key&revision=1", undefined],
  ["POST /v3/watch", { create_request: range }],
] as const)("[L45] %s keeps for a stalled client only what the budget counts", async ([line, body]) => {
  const { root, context } = new Gateway();
  await root.must("PUT /kv/key", "x".repeat(valueBytes));
  const readers: ReadableStreamDefaultReader<Uint8Array>[] = [];
  const stall = async (): Promise<void> => {
    const reader = ((await root.open(line, body && { body })).body as ReadableStream<Uint8Array>).getReader();
    readers.push(reader);
    for (let bytes = 0; bytes < 1000;) bytes += (await reader.read()).value?.length ?? Infinity;
  };
  const measureUncounted = (): number => measureLiveBytes() - context.memory.budget.bytes;

  // The first stream also compiles code and fills caches.
  await stall();
  const before = measureUncounted();
  for (let count = 0; count < streams; count += 1) await stall();
  expect(context.memory.budget.bytes).toBeGreaterThan(streams * valueBytes);
  expect((measureUncounted() - before) / streams).toBeLessThan(valueBytes / 2);
  for (const reader of readers) await reader.cancel();
});
