/** A client that sends pings but reads nothing must not fill the replica's memory with pongs. */
import { expect, it, vi } from "vitest";
import { limits } from "../../../../src/support/limits.ts";
import { MemoryBudget } from "../../../../src/support/memory/memory-budget.ts";
import { startOf, type EventQuery } from "../../../../src/store/engine/history/events.ts";
import type { ObjectAddress } from "../../../../workers/adapters/port.ts";
import { WatchSockets } from "../../../../workers/objects/replica/watches/watch-sockets.ts";
import { openWindow } from "../../../../workers/objects/replica/watches/watch-window.ts";

it.each([
  [0, [["pong"]], []],
  [1, [[expect.stringContaining("error")]], [[4408, expect.stringContaining("messages are not read")]]],
])("a socket is closed only with more unread bytes than the limit: %i more", (above, sent, closed) => {
  const window = openWindow({} as ObjectAddress, { from: startOf(1) } as EventQuery, 0);
  const [send, close] = [vi.fn<() => void>(), vi.fn<() => void>()];
  const bufferedAmount = limits.watches.watchUnreadBytes + above;
  const socket = { bufferedAmount, send, close, deserializeAttachment: () => window } as unknown as WebSocket;
  const state = { getWebSockets: () => [socket] } as unknown as DurableObjectState;
  const sockets = new WatchSockets(state, new MemoryBudget(1024).share("replica", 0), null);
  sockets.message(socket, "ping", 0);
  expect([send.mock.calls, close.mock.calls, sockets.size]).toEqual([sent, closed, 1 - above]);
});
