/** A socket's flow control window: sent and acknowledged messages, and when a client is disconnected. */
import { describe, expect, it } from "vitest";
import { revision } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { userRange } from "../../../../src/store/shared/key-space.ts";
import {
  acknowledged,
  hasRoom,
  blocked,
  isBlockedTooLong,
  movedTo,
  openWindow,
  sent,
  unackedSize,
  windowIn,
} from "../../../../workers/objects/replica/watches/watch-window.ts";

const place = (at: number, index = 0) => ({ revision: revision(at), index });
const query = { range: userRange, from: place(5), puts: true, deletes: true, previous: false };
const open = openWindow({ namespace: "n", region: "wnam" }, query, 0);

describe("a window", () => {
  it("has room up to the limit of unacknowledged messages", () => {
    let window = open;
    for (let i = 0; i < limits.watches.watchUnackedMessages; i += 1) {
      expect(hasRoom(window)).toBe(true);
      window = sent(window, place(6 + i), 10);
    }
    expect([hasRoom(window), unackedSize(window)]).toEqual([false, 10 * limits.watches.watchUnackedMessages]);
    const freed = acknowledged(window, place(7));
    expect([freed?.unacked.length, freed?.acked]).toEqual([limits.watches.watchUnackedMessages - 2, place(7)]);
  });

  it("has room up to the limit of unacknowledged bytes, and always for one message", () => {
    const full = sent(open, place(6), 10 * limits.watches.watchUnackedBytes);
    expect([hasRoom(open), hasRoom(full)]).toEqual([true, false]);
    expect(hasRoom(acknowledged(full, place(6)) ?? full)).toBe(true);
  });

  it("takes acknowledgements twice, late, and in between, but not for what was never sent", () => {
    const window = sent(sent(open, place(6), 1), place(9), 1);
    const first = acknowledged(window, place(7));
    expect(first?.unacked).toEqual([{ next: place(9), size: 1 }]);
    expect(acknowledged(first ?? open, place(6))).toBe(first);
    expect(acknowledged(window, place(9, 1))).toBeNull();
    expect(acknowledged(open, place(6))).toBeNull();
  });

  it("advances over filtered events, and never moves back", () => {
    expect(movedTo(open, place(8))).toMatchObject({ next: place(8), acked: place(8) });
    expect(movedTo(open, place(4))).toBe(open);
    expect(movedTo(sent(open, place(6), 1), place(8))).toMatchObject({ next: place(8), acked: place(5) });
  });

  it("is closed after a long stall without acknowledgements", () => {
    const held = blocked(blocked(sent(open, place(6), 1), 1_000), 2_000);
    expect(isBlockedTooLong(held, 1_000 + limits.watches.watchBehindMs)).toBe(false);
    expect(isBlockedTooLong(held, 1_001 + limits.watches.watchBehindMs)).toBe(true);
    expect(isBlockedTooLong(acknowledged(held, place(6)) ?? held, Number.MAX_SAFE_INTEGER)).toBe(false);
    expect(isBlockedTooLong(open, Number.MAX_SAFE_INTEGER)).toBe(false);
  });

  it("fits an attachment with the largest keys, and is read back only from one of ours", () => {
    const key = "\u00ff".repeat(limits.store.storedKeyBytes) as typeof userRange.key;
    let window = openWindow(
      { namespace: "n".repeat(63), region: "apac-ne" },
      { ...query, range: { key, end: key } },
      0,
    );
    for (let i = 1; i <= limits.watches.watchUnackedMessages; i += 1)
      window = sent(window, place(2 ** 52 + i, 9_999), 1_000_000);
    expect(new TextEncoder().encode(JSON.stringify(window)).length).toBeLessThan(8_192);
    expect(windowIn(structuredClone(window))).toEqual(window);
    for (const other of [null, undefined, "x", {}, { ...window, version: 2 }]) expect(windowIn(other)).toBeNull();
  });
});
