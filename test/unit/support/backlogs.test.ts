/** The backlogs of a gateway in the isolate's budget, in virtual time. */
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { limits } from "../../../src/support/limits.ts";
import { MiB } from "../../../src/support/limits/sizes.ts";
import { MemoryBudget } from "../../../src/support/memory/memory-budget.ts";
import { Backlogs } from "../../../src/support/memory/backlogs.ts";

let budget: MemoryBudget;
let messages: Backlogs;

beforeEach(() => {
  vi.useFakeTimers();
  budget = new MemoryBudget(16 * MiB);
  messages = new Backlogs(budget.gateway, "unreadMessages");
});
afterEach(() => void vi.useRealTimers());

function after(ms: number, then: () => void): () => void {
  const timer = setTimeout(then, ms);
  return () => clearTimeout(timer);
}

function socketWith(unread: number) {
  const client = { bufferedAmount: unread };
  const counter = messages.track(client, { after });
  counter.count();
  return { client, counter };
}

it("[L45] frees what a client reads, although the gateway sends nothing more", () => {
  const { client } = socketWith(4 * MiB);
  const counted = [3, 0].map((unreadMiB) => {
    client.bufferedAmount = unreadMiB * MiB;
    vi.advanceTimersByTime(limits.memory.backlogLookMs);
    return budget.bytes / MiB;
  });
  expect({ counted, timers: vi.getTimerCount() }).toEqual({ counted: [3, 0], timers: 0 });
});

it("[L45] frees the bytes and the timer of a socket that has closed", () => {
  const { counter } = socketWith(4 * MiB);
  counter.end();
  counter.count();
  expect({ bytes: budget.bytes, timers: vi.getTimerCount() }).toEqual({ bytes: 0, timers: 0 });
});

it("[L45] only backlogs that count lack room, and only while memory is short", () => {
  socketWith(MiB).counter.end();
  const sockets = [0, 100, 4 * MiB, 8 * MiB].map(socketWith);
  const findLacking = (): boolean[] => sockets.map(({ counter }) => counter.lacksRoom());
  expect(findLacking()).toEqual([false, false, false, false]);
  budget.share("replica", 0).hold("snapshot", 8 * MiB);
  expect(findLacking()).toEqual([false, false, true, true]);
});

it("[L45] frees the bytes of a socket whose request was cancelled", () => {
  socketWith(4 * MiB);
  vi.clearAllTimers();
  socketWith(MiB);
  for (let sweeps = 0; sweeps < 3; sweeps += 1) {
    vi.advanceTimersByTime(limits.memory.sweepGapMs);
    budget.sweep(Date.now());
  }
  expect(budget.bytes).toBe(MiB);
});
