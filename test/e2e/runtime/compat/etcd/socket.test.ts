/** The WebSocket that carries one of etcd's streams. */
import { expect, it, vi } from "vitest";
import type { EtcdCall } from "../../../../../workers/compat/etcd/calls.ts";
import { overSocket } from "../../../../../workers/compat/etcd/streams/socket.ts";

it("cancels the response of a client that leaves before its first message", async () => {
  const [afterwards, cancel] = [vi.fn(), vi.fn()];
  const call = { headers: new Headers(), signal: new AbortController().signal, context: { afterwards } };

  const { webSocket } = overSocket(call as unknown as EtcdCall, async (_, messages) => {
    await messages?.getReader().read();
    return new Response(new ReadableStream({ cancel }));
  });
  webSocket?.accept();
  webSocket?.close(1000);

  await expect.poll(() => cancel, { timeout: 10_000 }).toHaveBeenCalled();
  await expect(afterwards.mock.lastCall?.[0]).resolves.toBeUndefined();
});
