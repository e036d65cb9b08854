/**
 * The state of one WebSocket's watch: what was sent and acknowledged, and since when it is blocked. Immutable, small
 * and plain, because the runtime stores it as the socket's attachment while the object sleeps. So its members must keep
 * their names.
 */
import { limits } from "../../../../src/support/limits.ts";
import type { EventPosition, EventQuery } from "../../../../src/store/engine/history/events.ts";
import { isBefore } from "../../../../src/wire/watch-codec.ts";
import type { ObjectAddress } from "../../../adapters/port.ts";

/** The version of this record. Increase it when the meaning changes. Sockets with another version must reconnect. */
const version = 1;

export interface Unacked {
  readonly next: EventPosition;
  /** The size of the message in bytes. A probe has none. */
  readonly size: number;
  /** Set if the message counts against the reserve of the shared buffer. */
  readonly usesReserve?: true;
}

export interface Window {
  readonly version: typeof version;
  /** The address of the replica, which a restarted object may know only from here. */
  readonly address: ObjectAddress;
  readonly query: Omit<EventQuery, "from">;
  /** All events before this position were sent. */
  readonly next: EventPosition;
  /** The client has acknowledged all events before this position. */
  readonly acked: EventPosition;
  readonly unacked: readonly Unacked[];
  /** The time of the client's last message, in ms by the object's clock. */
  readonly heardAt: number;
  /** Since when the watch gets nothing more until its client acknowledges a message, in ms by the object's clock. */
  readonly heldUpSince: number | null;
}

export function openWindow(address: ObjectAddress, { from, ...query }: EventQuery, now: number): Window {
  return { version, address, query, next: from, acked: from, unacked: [], heardAt: now, heldUpSince: null };
}

/** @returns null when the attachment has another version, or is not a watch. */
export function windowIn(attachment: unknown): Window | null {
  const hasVersion = typeof attachment === "object" && attachment !== null && "version" in attachment;
  return hasVersion && attachment.version === version ? (attachment as Window) : null;
}

export const unackedSize = ({ unacked }: Window): number => unacked.reduce((sum, { size }) => sum + size, 0);

/** Whether another message may be sent. The first one always may, even if it is larger than the whole limit. */
export const hasRoom = (window: Window): boolean =>
  window.unacked.length < limits.watches.watchUnackedMessages && unackedSize(window) < limits.watches.watchUnackedBytes;

export const sent = (window: Window, next: EventPosition, size: number, usesReserve = false): Window => ({
  ...window,
  next,
  unacked: [...window.unacked, { next, size, ...(usesReserve && { usesReserve }) }],
});

/** Advances the watch to `next`, when there are no events before that position. Never moves it back. */
export const movedTo = (window: Window, next: EventPosition): Window => {
  if (isBefore(next, window.next)) return window;
  // If everything was acknowledged, the new position counts as acknowledged too.
  return { ...window, next, acked: window.unacked.length === 0 ? next : window.acked };
};

/** Handles an acknowledgement. @returns null when the position was never sent. */
export function acknowledged(window: Window, position: EventPosition): Window | null {
  if (isBefore(window.next, position)) return null;
  if (isBefore(position, window.acked)) return window;
  const unacked = window.unacked.filter(({ next }) => isBefore(position, next));
  return {
    ...window,
    acked: position,
    unacked,
    heldUpSince: unacked.length < window.unacked.length ? null : window.heldUpSince,
  };
}

export const blocked = (window: Window, now: number): Window => ({
  ...window,
  heldUpSince: window.heldUpSince ?? now,
});

/** Whether the unacknowledged message is a probe, and so recent that an acknowledgement counts as prompt. */
export const isProbedLately = ({ unacked, heldUpSince }: Window, now: number): boolean =>
  unacked[0]?.size === 0 && heldUpSince !== null && now - heldUpSince <= limits.watches.watchPromptMs;

/** Whether the watch was blocked for too long. If the clock was set back, the wait lasts longer. */
export const isBlockedTooLong = ({ heldUpSince }: Window, now: number): boolean =>
  heldUpSince !== null && now - heldUpSince > limits.watches.watchBehindMs;
