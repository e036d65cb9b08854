/** A very large burst of calls that share requests, against a scripted server in virtual time. */
import { describe, expect, it, vi } from "vitest";
import { scripted, slow } from "./scripted-server.ts";
import { useVirtualTime, within } from "./scripted-server.ts";
import { openCalls, namesIn, serve } from "./sharing-server.ts";

useVirtualTime();

describe("concurrent calls", () => {
  it("keep few calls on their way, and one listener for each request, when 100,000 begin at once", async () => {
    let [open, most] = [0, 0];
    const server = scripted(async (request, count) => {
      most = Math.max(most, (open += namesIn(request).length));
      const response = await slow(10, serve)(request, count);
      open -= namesIn(request).length;
      return response;
    });
    const signal = { aborted: false, throwIfAborted() {}, addEventListener: vi.fn(), removeEventListener: vi.fn() };
    const options = { signal: signal as unknown as AbortSignal };
    const calls = Array.from({ length: 100_000 }, async () => server.client.put("a", "", options));
    expect(vi.getTimerCount()).toBe(0);
    expect(await within(1000, Promise.all(calls))).toHaveLength(100_000);
    expect([most, server.requests.length]).toEqual([openCalls, 391]);
    expect([signal.addEventListener.mock.calls.length, signal.removeEventListener.mock.calls.length]).toEqual([
      391, 391,
    ]);
  });
});
