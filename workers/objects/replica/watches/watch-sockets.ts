/**
 * The WebSockets of one replica (SPEC N1-N4). Each is a watch with its own position in the store's history. A "pass"
 * (`sendEvents`) visits every watch and sends the events after its position. `WatchPacer` decides when a pass runs.
 *
 * Events are never queued. A watch is "blocked" while its client has too much to acknowledge. Its events are then read
 * from the store later. This file never changes the store.
 *
 * Frozen tabs acknowledge nothing, so they can fill the buffer that all watches share. Closing them at once would also
 * hit clients that are only slow. So while the buffer is full, each watch gets one message at a time (N8):
 *
 * - A small page is sent as usual.
 * - In place of a large page, the client gets a "probe": an `events` message without events, which costs no memory.
 * - A client that acknowledges its probe promptly gets the page from the buffer's reserve. A silent one gets no more.
 *
 * The platform keeps hibernating sockets and answers their pings while the object sleeps. A restarted object finds each
 * socket with the position that was last saved in its attachment.
 */
import { limits } from "../../../../src/support/limits.ts";
import type { MemoryShare } from "../../../../src/support/memory/memory-budget.ts";
import {
  isTouched,
  startOf,
  type EventPosition,
  type EventQuery,
} from "../../../../src/store/engine/history/events.ts";
import type { TouchedKeys } from "../../../../src/store/engine/history/change-log.ts";
import { moveEnding } from "../../../../src/store/settings/moves.ts";
import type { Store } from "../../../../src/store/store.ts";
import { encodePosition, isBefore } from "../../../../src/wire/watch-codec.ts";
import { decodeWatchMessage } from "../../../../src/wire/watch-message.ts";
import type { ObjectAddress } from "../../../adapters/port.ts";
import { closeReason } from "../../../http/streams/close-reason.ts";
import { acceptAwake, type SocketHandlers } from "./awake-socket.ts";
import { SharedBuffer } from "./shared-buffer.ts";
import { eventsMessage, keysChangedSince, pageBounds, Pass } from "./watch-pass.ts";
import {
  acknowledged,
  hasRoom,
  blocked,
  isBlockedTooLong,
  isProbedLately,
  movedTo,
  openWindow,
  sent,
  windowIn,
  type Window,
} from "./watch-window.ts";

/** Codes for closing a socket (RFC 6455, section 7.4). Those from 4000 on are Synod's own. */
const closeCodes = {
  /** The client has sent a binary message. */
  unsupported: 1003,
  notUnderstood: 1008,
  tooLarge: 1009,
  /** Another version opened the socket, or the namespace has left this region. The client should reconnect. */
  reconnect: 1012,
  /** The limit of sockets was reached, and this socket is closed to make room for a new one. */
  givesWay: 1013,
  /** The client did not acknowledge for too long. */
  tooSlow: 4408,
  /** The history no longer has the next events: they were compacted, or the keys have moved. */
  compacted: 4410,
} as const;

interface Watcher {
  readonly socket: WebSocket;
  /** The query as text. Watches with the same query share the pages that are read. */
  readonly queryText: string;
  /** The watch's query and progress: what was sent, and what the client has acknowledged. */
  window: Window;
  /** The position that is stored in the socket's attachment, which survives hibernation. */
  saved: EventPosition;
}

export class WatchSockets {
  readonly #ctx: DurableObjectState;
  readonly #buffer: SharedBuffer;
  readonly #awakeHandlers: SocketHandlers | null;
  readonly #watchers = new Map<WebSocket, Watcher>();
  /** The end of the events at the last pass. A watch at this position needs only newer events. Null: unknown. */
  #sentTo: EventPosition | null = null;
  /** The watches that have answered their probes promptly and wait for the reserve, in the order of their answers. */
  readonly #prompt = new Set<Watcher>();
  /** True if a probe was sent since the last pass began. */
  #hasProbed = false;
  #hasOldPositions = false;

  /** @param awake gets the events of new sockets. If it is null, they hibernate and the platform delivers the events. */
  constructor(ctx: DurableObjectState, memory: MemoryShare, awake: SocketHandlers | null) {
    this.#awakeHandlers = awake;
    this.#ctx = ctx;
    this.#buffer = new SharedBuffer(memory);
    for (const socket of ctx.getWebSockets()) this.#findOrRestore(socket);
  }

  get size(): number {
    return this.#watchers.size;
  }

  /** True if watches wait for room in the shared buffer. */
  get lacksMemory(): boolean {
    return this.#hasProbed || this.#prompt.size > 0;
  }

  /** The replica's address as its sockets have stored it. Null without sockets. */
  get address(): ObjectAddress | null {
    const [first] = this.#watchers.values();
    return first?.window.address ?? null;
  }

  /** Opens a watch. @returns the client's end of the WebSocket, and whether `sendEvents` must run again. */
  accept(
    address: ObjectAddress,
    query: EventQuery,
    store: Store,
    now: number,
    history?: string,
  ): readonly [WebSocket, boolean] {
    const [client, server] = Object.values(new WebSocketPair()) as [WebSocket, WebSocket];
    if (query.from.revision <= store.compactedRevision && store.events(query, pageBounds).type === "compacted") {
      refuseCompacted(server, query, store);
      return [client, false];
    }

    if (this.#watchers.size >= limits.watches.watchSockets) this.#makeRoom(now);
    if (this.#awakeHandlers === null) {
      this.#ctx.setWebSocketAutoResponse(new WebSocketRequestResponsePair("ping", "pong"));
      this.#ctx.acceptWebSocket(server);
    } else acceptAwake(server, this.#awakeHandlers);

    const watcher = this.#add(server, openWindow(address, query, now));
    this.#save(watcher);
    this.#send(watcher, { type: "ready", revision: store.revision, next: encodePosition(query.from), history });
    return [client, this.sendEventsTo(server, store, now)];
  }

  /**
   * Makes one pass. Called when the store has changed, and when watches may be unblocked.
   * @returns whether another pass is needed, because this one has read as much as it may.
   */
  sendEvents(store: Store, now: number): boolean {
    if (this.#watchers.size === 0 || store.loading) return false;
    const end = startOf(store.revision + 1);
    const from = this.#sentTo;
    const touched = from === null ? null : keysChangedSince(store, from);
    const pass = new Pass(store, now);
    this.#hasProbed = false;

    for (const watcher of this.#prompt) this.#sendPages(watcher, pass);
    for (const watcher of this.#watchers.values()) {
      // A watch that was up to date needs no read of its own, unless one of its keys has changed.
      const wasUpToDate = from !== null && !isBefore(watcher.window.next, from);
      if (isBlockedTooLong(watcher.window, now)) this.#endTooSlow(watcher);
      else if (wasUpToDate && !isAffected(touched, watcher)) this.#moveTo(watcher, end, store);
      else this.#sendPages(watcher, pass);
    }
    // A watch that holds a part of the full buffer must acknowledge in time, even if it has no further events.
    if (this.#buffer.isFull) for (const watcher of this.#watchers.values()) this.#block(watcher, now);
    this.#sentTo = end;
    return pass.isSpent;
  }

  /** Sends events to one watch that is new or was blocked. @returns whether another pass over all watches is needed. */
  sendEventsTo(socket: WebSocket, store: Store, now: number): boolean {
    const watcher = this.#watchers.get(socket);
    const pass = new Pass(store, now);
    if (watcher !== undefined && !store.loading) this.#sendPages(watcher, pass);
    // The room that this watch has freed in the shared buffer may unblock other watches.
    const hasFreeRoom = !this.#buffer.isFull || this.#buffer.hasReserveFor(watcher?.queryText ?? "");
    return (hasFreeRoom && this.#prompt.size > 0) || pass.isSpent;
  }

  /**
   * Handles a message from a client.
   * @returns "unblocked" if the watch may get more events now, "progress" if the client asks for its position.
   */
  message(socket: WebSocket, message: string | ArrayBuffer, now: number): "unblocked" | "progress" | "nothing" {
    const watcher = this.#findOrRestore(socket);
    if (watcher === null) return "nothing";
    this.#setWindow(watcher, { ...watcher.window, heardAt: now });

    if (socket.bufferedAmount > limits.watches.watchUnreadBytes) {
      return this.#refuse(
        watcher,
        closeCodes.tooSlow,
        `messages are not read; next=${encodePosition(watcher.window.acked)}`,
      );
    }
    if (message === "ping") {
      this.#sendText(watcher, "pong");
      return "nothing";
    }

    if (typeof message !== "string") return this.#refuse(watcher, closeCodes.unsupported, "messages are text");
    if (message.length > limits.watches.watchMessageCharacters) {
      const most = `a message has at most ${limits.watches.watchMessageCharacters} characters`;
      return this.#refuse(watcher, closeCodes.tooLarge, most);
    }

    const decoded = decodeWatchMessage(message);
    switch (decoded.type) {
      case "malformed":
        return this.#refuse(watcher, closeCodes.notUnderstood, decoded.reason);
      case "progress":
        return "progress";
      case "ack":
        return this.#acknowledge(watcher, decoded.next, now);
    }
  }

  /** @param isCurrent whether this replica has applied every write that was acknowledged before the client asked. */
  answerProgress(socket: WebSocket, { revision }: Store, isCurrent: boolean): void {
    const watcher = this.#watchers.get(socket);
    if (watcher === undefined) return;
    const { window } = watcher;
    // A client knows when its own window is full. It cannot know that other clients have filled the shared buffer.
    const isBlockedByOthers = this.#prompt.has(watcher) || (window.heldUpSince !== null && hasRoom(window));
    const confirmed = isCurrent && !(isBlockedByOthers && window.next.revision <= revision);
    this.#send(watcher, { type: "progress", revision, next: encodePosition(window.next), confirmed });
  }

  /** Called when the client closes the connection. Answers with the same close code. */
  closed(socket: WebSocket, code: number, reason: string): void {
    this.forget(socket);
    // These codes mean that the close frame had no code, or that there was no close frame. They cannot be sent.
    close(socket, code === 1005 || code === 1006 ? 1000 : code, reason);
  }

  /** Closes all sockets with a code that tells the clients to reconnect. */
  closeAll(reason: string): void {
    for (const watcher of this.#watchers.values()) this.#refuse(watcher, closeCodes.reconnect, reason);
  }

  forget(socket: WebSocket): void {
    const watcher = this.#watchers.get(socket);
    if (watcher === undefined) return;
    this.#buffer.replace(watcher.queryText, watcher.window.unacked, []);
    this.#prompt.delete(watcher);
    this.#watchers.delete(socket);
  }

  /** Whether saved positions are so old that a restarted object would read many revisions again. */
  get hasOldPositions(): boolean {
    return this.#hasOldPositions;
  }

  savePositions(): void {
    this.#hasOldPositions = false;
    for (const watcher of this.#watchers.values())
      if (isBefore(watcher.saved, watcher.window.next)) this.#save(watcher);
  }

  #acknowledge(watcher: Watcher, position: EventPosition, now: number): "unblocked" | "nothing" {
    const window = acknowledged(watcher.window, position);
    if (window === null) return this.#refuse(watcher, closeCodes.notUnderstood, "next was never sent");

    const hasFreedRoom = window.unacked.length < watcher.window.unacked.length;
    if (hasFreedRoom && isProbedLately(watcher.window, now)) this.#prompt.add(watcher);
    this.#setWindow(watcher, window);
    this.#save(watcher);

    // A watch that is up to date waits for the next pass of `sendEvents`, where watches share their reads.
    const isBehind = this.#sentTo === null || isBefore(window.next, this.#sentTo);
    return hasFreedRoom && (isBehind || this.lacksMemory) ? "unblocked" : "nothing";
  }

  /**
   * Closes one socket to make room for another. The platform notices late when a client disappears, and the local
   * runtime may never notice it. So clients that do not read their messages are closed first, then the one that was
   * silent longest.
   */
  #makeRoom(now: number): void {
    let silent: Watcher | null = null;
    let lowestRank = Infinity;
    for (const watcher of this.#watchers.values()) {
      const heardAt = this.#heardAt(watcher);
      const isGone = watcher.socket.bufferedAmount > 0 && now - heardAt > limits.watches.watchTakenMs;
      // A client that is gone gets a negative rank, which is below every time.
      const rank = isGone ? heardAt - now : heardAt;
      if (rank >= lowestRank) continue;
      silent = watcher;
      lowestRank = rank;
    }

    if (silent === null) return;
    const next = encodePosition(silent.window.acked);
    this.#refuse(silent, closeCodes.givesWay, `all places are taken, and this client was silent longest; next=${next}`);
  }

  /** When the client last sent something. Includes pings, which the runtime answers itself during hibernation. */
  #heardAt({ socket, window }: Watcher): number {
    const pingedAt = this.#ctx.getWebSocketAutoResponseTimestamp(socket)?.getTime() ?? 0;
    return Math.max(pingedAt, window.heardAt);
  }

  /** Restores a watch from the socket's attachment after the object slept. */
  #findOrRestore(socket: WebSocket): Watcher | null {
    const watcher = this.#watchers.get(socket);
    if (watcher !== undefined) return watcher;
    const window = windowIn(socket.deserializeAttachment());
    if (window !== null) return this.#add(socket, window);
    close(socket, closeCodes.reconnect, "another version of Synod opened this socket; reconnect");
    return null;
  }

  #add(socket: WebSocket, window: Window): Watcher {
    const watcher = { socket, queryText: JSON.stringify(window.query), window, saved: window.next };
    this.#watchers.set(socket, watcher);
    this.#buffer.replace(watcher.queryText, [], window.unacked);
    return watcher;
  }

  #setWindow(watcher: Watcher, window: Window): void {
    this.#buffer.replace(watcher.queryText, watcher.window.unacked, window.unacked);
    watcher.window = window;
  }

  #save(watcher: Watcher): void {
    watcher.saved = watcher.window.next;
    watcher.socket.serializeAttachment(watcher.window);
  }

  /**
   * Moves a watch on without events. Its attachment is updated by `savePositions`, or before the position is compacted.
   * Otherwise a restarted object would report a loss of events that never existed.
   */
  #moveTo(watcher: Watcher, to: EventPosition, { revision, compactedRevision, moves }: Store): void {
    // O11: the close code makes the client read its keys again, and that read is refused.
    const move = moves.length === 0 ? undefined : moveEnding(moves, watcher.window.query, to.revision);
    if (move !== undefined)
      return void this.#refuse(watcher, closeCodes.compacted, `the keys have moved to the namespace ${move.to}`);

    this.#setWindow(watcher, movedTo(watcher.window, to));
    const { saved } = watcher;
    if (saved.revision < compactedRevision) this.#save(watcher);
    else this.#hasOldPositions ||= saved.revision + limits.watches.watchPositionRevisions < revision;
  }

  /** Sends pages until the watch is up to date or blocked, or until the pass may read no more. */
  #sendPages(watcher: Watcher, pass: Pass): void {
    const { store, now } = pass;
    for (;;) {
      const { window } = watcher;
      if (window.next.revision > store.revision) return this.#moveTo(watcher, window.next, store);
      const { isFull } = this.#buffer;
      const isBlocked = window.heldUpSince !== null || !hasRoom(window) || (isFull && window.unacked.length > 0);
      if (isBlocked) return this.#block(watcher, now);
      const usesReserve = isFull && this.#prompt.has(watcher);
      if (pass.isSpent || (usesReserve && !this.#buffer.hasReserveFor(watcher.queryText))) return;

      this.#prompt.delete(watcher);
      const page = pass.read(window, watcher.queryText);
      if (page === "compacted") return this.#endCompacted(watcher, store);
      if (isFull && !usesReserve && page.bytes > limits.watches.watchSmallPageBytes) return this.#probe(watcher, now);

      if (page.text === null) this.#setWindow(watcher, movedTo(window, page.next));
      else {
        this.#setWindow(watcher, sent(window, page.next, page.bytes, usesReserve));
        this.#save(watcher);
        if (!this.#sendText(watcher, page.text)) return;
      }
    }
  }

  #probe(watcher: Watcher, now: number): void {
    const { window } = watcher;
    this.#hasProbed = true;
    this.#setWindow(watcher, sent(window, window.next, 0));
    this.#block(watcher, now);
    this.#sendText(watcher, eventsMessage([], window.next));
  }

  /** Sends nothing more to a watch with unacknowledged messages until it acknowledges one, and notes since when. */
  #block(watcher: Watcher, now: number): void {
    if (watcher.window.unacked.length === 0 || watcher.window.heldUpSince !== null) return;
    this.#setWindow(watcher, blocked(watcher.window, now));
    this.#save(watcher);
  }

  #endTooSlow(watcher: Watcher): void {
    this.#refuse(watcher, closeCodes.tooSlow, `no acknowledgement; next=${encodePosition(watcher.window.acked)}`);
  }

  #endCompacted(watcher: Watcher, { compactedRevision }: Store): void {
    this.#send(watcher, { type: "compacted", compactedRevision });
    this.#end(watcher, closeCodes.compacted, `compacted; next=${compactedRevision}`);
  }

  /** Sends an error and closes the socket. The error arrives at once, even if the runtime delays the closing. */
  #refuse(watcher: Watcher, code: number, reason: string): "nothing" {
    this.#send(watcher, { type: "error", detail: reason });
    this.#end(watcher, code, reason);
    return "nothing";
  }

  #send(watcher: Watcher, message: object): boolean {
    return this.#sendText(watcher, JSON.stringify(message));
  }

  /** @returns false if the socket is closed. */
  #sendText({ socket }: Watcher, text: string): boolean {
    try {
      socket.send(text);
      return true;
    } catch {
      this.forget(socket);
      return false;
    }
  }

  #end({ socket }: Watcher, code: number, reason: string): void {
    this.forget(socket);
    close(socket, code, reason);
  }
}

/**
 * Refuses a watch whose first events were compacted. Its socket must not hibernate: after the close frames, the runtime
 * keeps the connection of a hibernating socket until the object sleeps, unless the client has sent a message before.
 */
function refuseCompacted(socket: WebSocket, { from }: EventQuery, { revision, compactedRevision }: Store): void {
  socket.accept();
  socket.send(JSON.stringify({ type: "ready", revision, next: encodePosition(from) }));
  socket.send(JSON.stringify({ type: "compacted", compactedRevision }));
  close(socket, closeCodes.compacted, `compacted; next=${compactedRevision}`);
}

const isAffected = (touched: TouchedKeys, { window }: Watcher): boolean =>
  touched === null || isTouched(window.query, touched);

function close(socket: WebSocket, code: number, reason: string): void {
  try {
    socket.close(code, closeReason(reason));
  } catch {
    // The socket is closed already.
  }
}
