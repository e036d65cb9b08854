/**
 * Reads events from Synod's `/v3/watch` with one API token, in pages of whole revisions (SPEC I11). Each request
 * carries only one message, because proxies do not forward a request body that stays open. Nothing is retried here.
 *
 * Synod adds three fields to a watch for this:
 * - `synod_once`, beside the first `create_request` or `progress_request`: Synod sends the past events that fit in one
 *   message, or else a progress message, and ends the response (I17). A first revision that is too large comes whole,
 *   in several messages. There is no message with `created`, unless the request has `synod_ranges`.
 * - `synod_ranges`, in `create_request`: up to 127 further ranges, each with `key` and `range_end`. The token needs
 *   `keys:read` on all of them. The message with `created` then has `"synod_ranges": true`.
 * - `synod_resume`, in `create_request`: the watch continues from a compacted `start_revision` if Synod can tell that
 *   none of its keys changed meanwhile (N6). Synod can tell only for the last minute, for up to 256 KiB of key names,
 *   and not after a restart. Otherwise it cancels the watch.
 */
import { encode } from "../codec.ts";
import { codes, failing, RpcError } from "../errors.ts";
import type { Header } from "../messages.ts";
import type { Upstream } from "../upstream.ts";
import { watchLimits } from "./limits.ts";
import type { CreateRequest, EventJson, WatchResponse } from "./messages.ts";
import { firstIndex, keyOf, rangeOf, type Scope } from "./scope.ts";

export interface Event {
  readonly key: string;
  readonly revision: number;
  readonly isDeletion: boolean;
  /** The encoding with the previous entry, if that was requested. */
  readonly bytes: Buffer;
  /** The part of `bytes` that encodes the event without the previous entry. */
  readonly plain: Buffer;
}

/** All events from the requested revision, or from the end of the last page, through the revision `upTo`. */
export interface SourcePage {
  readonly type: "page";
  readonly events: readonly Event[];
  readonly upTo: number;
}

/** Why no further page follows. `next` is the first revision that can be requested instead. */
export type Ending =
  | { readonly type: "compacted"; readonly next: number }
  | { readonly type: "too-large"; readonly next: number }
  | { readonly type: "refused"; readonly reason: string };

export type PageOrEnding = SourcePage | Ending;

type Response = WatchResponse<EventJson>;

interface Request {
  readonly create_request?: CreateRequest & {
    readonly synod_ranges?: readonly object[];
    readonly synod_resume: boolean;
  };
  readonly progress_request?: object;
  readonly synod_once?: boolean;
}

const listRefused: Response = { canceled: true, cancel_reason: "Synod has refused the list of ranges" };

const namespaceDeleted = /^etcdserver: the namespace \S+ was deleted$/;

/** Whether Synod refuses a watch for good. The watch is then cancelled, because clients reopen a stream that fails. */
export const isDenial = (error: unknown): error is RpcError =>
  error instanceof RpcError && (error.code === codes.permissionDenied || namespaceDeleted.test(error.message));

/** Whether a failed read may be retried. Reads have no effect, so internal errors are retried too. */
export const isPassing = (error: unknown): boolean =>
  error instanceof RpcError && (error.isTransient || error.code === codes.internal);

export const pause = (ms: number): Promise<void> => new Promise((resolve) => void setTimeout(resolve, ms).unref());

export class WatchSource {
  readonly #upstream: Pick<Upstream, "stream">;
  readonly #token: string | undefined;
  readonly #failed: (error: unknown) => void;
  readonly #open = new Set<AbortController>();
  #isClosed = false;
  #header: Header = {};

  /** @param failed is called when another store responds at Synod's address. */
  constructor(upstream: Pick<Upstream, "stream">, token: string | undefined, failed: (error: unknown) => void) {
    this.#failed = failed;
    this.#upstream = upstream;
    this.#token = token;
  }

  /** A header with the given revision, and with the cluster and member ids that Synod sent last. */
  header(revision: number): Header {
    return { ...this.#header, revision: String(revision) };
  }

  /** Reads the store's revision linearizably. @param known a revision that the store had earlier. @throws {RpcError} */
  async revision(known: number): Promise<number> {
    const responses = this.#responses({ progress_request: {}, synod_once: true }, watchLimits.revisionMs);
    const revision = revisionOf(await firstOf(responses));
    if (revision < known) throw this.#replaced();
    return revision;
  }

  /** @returns why the token may not watch the scopes with one request, or null. @throws {RpcError} */
  async refusal(scopes: readonly Scope[]): Promise<string | null> {
    // The watch starts in the far future, so Synod checks the permission but has no events to send.
    const message = { ...creation(scopes, Number.MAX_SAFE_INTEGER, false), synod_once: true };
    try {
      const response = await firstOf(this.#responses(message, watchLimits.revisionMs));
      return response.canceled === true ? reasonIn(response) : null;
    } catch (error) {
      if (isDenial(error)) return error.message;
      throw error;
    }
  }

  /**
   * One page, without waiting for events. If the replica is behind, `upTo` is below `from`.
   * @param resumes true for a watch that is already running. It outlasts a compaction if it has missed nothing.
   * @throws {RpcError}
   */
  async read(scopes: readonly Scope[], from: number, resumes: boolean): Promise<PageOrEnding> {
    const message = { ...creation(scopes, from, resumes), synod_once: true };
    return firstOf(readingsOf(this.#responses(message, watchLimits.silenceMs), from));
  }

  /** Pages after a revision of the store, until Synod ends the response or `request` is aborted. @throws {RpcError} */
  follow(scopes: readonly Scope[], after: number, request: AbortController): AsyncIterable<PageOrEnding> {
    const message = creation(scopes, after + 1, true);
    return readingsOf(this.#responses(message, watchLimits.silenceMs, request, after), after + 1);
  }

  close(): void {
    this.#isClosed = true;
    for (const request of this.#open) request.abort();
  }

  /** Fails all watches: Synod now has other data with unrelated revisions, as after a new local server starts. */
  #replaced(): RpcError {
    const error = new RpcError(codes.unavailable, "etcdserver: the store was replaced by another one");
    this.#failed(error);
    return error;
  }

  /** @param known a revision that the store had earlier. If `created` reports a lower one, the store was replaced. */
  async *#responses(
    message: Request,
    silenceMs: number,
    request = new AbortController(),
    known = 0,
  ): AsyncGenerator<Response, void, void> {
    if (this.#isClosed) throw failing.stopped();
    this.#open.add(request);
    let isUnansweredList = message.create_request?.synod_ranges !== undefined;
    try {
      const options = { token: this.#token, signal: request.signal, timeoutMs: silenceMs };
      for await (const response of this.#upstream.stream<Response>("watch", message, options).responses) {
        const { header = this.#header, created = false } = response;
        const isOther = header.cluster_id !== (this.#header.cluster_id ?? header.cluster_id);
        if (isOther || (created && revisionOf(response) < known)) throw this.#replaced();
        this.#header = header;
        isUnansweredList = false;
        yield response;
      }
    } catch (error) {
      if (request.signal.aborted) throw failing.stopped();
      // A list can exceed a limit of the API token that its single ranges do not exceed.
      if (!isUnansweredList || isPassing(error) || !(error instanceof RpcError)) throw error;
      yield listRefused;
    } finally {
      this.#open.delete(request);
    }
  }
}

function creation(scopes: readonly Scope[], from: number, resumes: boolean): Request {
  const [first, ...others] = scopes.map(rangeOf);
  const options = { prev_kv: scopes.some(({ previous }) => previous), progress_notify: true, fragment: true };
  const list = others.length > 0 ? { synod_ranges: others } : {};
  return { create_request: { ...first, ...list, ...options, start_revision: String(from), synod_resume: resumes } };
}

const revisionOf = ({ header }: Response): number => Number(header?.revision ?? 0);

/** Returns the first item, and lets the response end by itself, so that its connection can be reused. */
async function firstOf<T>(items: AsyncGenerator<T, void>): Promise<T> {
  const first = await items.next();
  if (first.done === true) throw failing.timedOut();
  void items
    .next()
    .then(() => items.return())
    .catch(() => undefined);
  return first.value;
}

async function* readingsOf(responses: AsyncIterable<Response>, from: number): AsyncGenerator<PageOrEnding, void, void> {
  // The events of a revision whose last fragment is still to come.
  const partial: Event[] = [];
  let partialBytes = 0;
  let reached = from - 1;
  try {
    for await (const response of responses) {
      if (response.canceled === true) return yield endingOf(response);
      if (response.created === true) continue;
      const upTo = revisionOf(response) - (response.fragment === true ? 1 : 0);
      const arrived = (response.events ?? []).map(eventOf);
      for (const event of arrived) partial.push(event);
      const events = partial.splice(
        0,
        firstIndex(partial, ({ revision }) => revision > upTo),
      );
      partialBytes += sizeOf(arrived) - sizeOf(events);
      if (partialBytes > watchLimits.revisionBytes) return yield { type: "too-large", next: upTo + 2 };
      if (upTo > reached || partial.length === 0) yield { type: "page", events, upTo };
      reached = Math.max(reached, upTo);
    }
  } catch (error) {
    if (!isDenial(error)) throw error;
    yield { type: "refused", reason: error.message };
  }
}

const endingOf = (response: Response): Ending =>
  response.compact_revision === undefined
    ? { type: "refused", reason: reasonIn(response) }
    : { type: "compacted", next: Number(response.compact_revision) };

/** Why Synod cancelled a watch. @throws {RpcError} if the replica only has too many watches, so a retry may succeed. */
function reasonIn({ cancel_reason: reason = "" }: Response): string {
  const error = new RpcError(codes.resourceExhausted, reason);
  if (error.isTransient) throw error;
  return reason;
}

/** Protobuf concatenates fields, so the encoding without `prev_kv` is a prefix of the encoding with it. */
function eventOf({ prev_kv: previous, ...event }: EventJson): Event {
  const [first, second] = [encode("Event", event), encode("Event", { prev_kv: previous })];
  // Allocated outside Node's buffer pool: a small pooled buffer would keep 64 KiB of other messages in memory.
  const bytes = Buffer.allocUnsafeSlow(first.length + second.length);
  second.copy(bytes, first.copy(bytes));
  return {
    key: keyOf(event.kv?.key),
    revision: Number(event.kv?.mod_revision),
    isDeletion: event.type === "DELETE",
    bytes,
    plain: previous === undefined ? bytes : bytes.subarray(0, first.length),
  };
}

/** The memory that the events take, in bytes. */
export const sizeOf = (events: readonly Event[]): number =>
  events.reduce((sum, { key, bytes }) => sum + key.length + bytes.length + watchLimits.eventOverheadBytes, 0);
