/** Watches of a revision with too many bytes of events. */
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { fixture } from "./client.ts";
import { key, prefix } from "./model-synod.ts";

const large = (KiB: number): string => "v".repeat(KiB * 1024);

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

describe("events", () => {
  it("above 128 MiB in one revision cancel only the watches that would get them", async () => {
    const { synod, connect } = fixture();
    const client = connect().watch(prefix("k"), key("k0"));
    await client.lines();
    synod.eventsPerMessage = 13;
    synod.write(["k0", "1"], ["k1", large(1_400)]);
    const event = synod.events[1] ?? {};
    synod.events.push(...Array.from({ length: 110 }, () => event));
    expect(await client.lines()).toEqual([
      "1 @2 k0@2",
      "0 @1 canceled etcdserver: the events of revision 2 exceed 134217728 bytes",
    ]);
  });
});
