/**
 * The service `Watch`: one stream with many watches. Messages in the request's body create and cancel watches, and ask
 * for their progress. They are processed in order. The answer continues after the body has ended, until the client
 * disconnects or no watch is left.
 *
 * The response's headers are sent only after the client's first message. etcd also holds them back for an empty body.
 */
import type { KeyRange } from "../../../../src/store/shared/transaction.ts";
import { limits } from "../../../../src/support/limits.ts";
import { startOf } from "../../../../src/store/engine/history/events.ts";
import { header, message } from "../responses.ts";
import type { EtcdCall } from "../calls.ts";
import { firstOf, gathered, incoming } from "./incoming.ts";
import { JsonStream } from "./json-stream.ts";
import type { Enumeration, Message } from "../message.ts";
import { rangeIn } from "../ranges.ts";
import { BufferLimit } from "./buffer-limit.ts";
import { positionOf, EtcdWatch } from "./watch.ts";
import { requirePermissions, refusalOf } from "../../../http/permissions/permit.ts";
import { needsOfWatch } from "../../../replica-client/permissions/message-needs.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { etcdErrorOf } from "../errors.ts";
import { readRevision } from "../../../replica-client/reads.ts";
import { anyRule, type Need } from "../../../../src/tokens/needs.ts";

const filterTypes: Enumeration = {
  name: "etcdserverpb.WatchCreateRequest_FilterType",
  values: ["NOPUT", "NODELETE"],
};
const [noPut, noDelete] = [0, 1];

interface CreateRequest {
  readonly key: Uint8Array;
  readonly end: Uint8Array;
  /** Synod's field `synod_ranges`: further ranges of the same watch. */
  readonly also: readonly KeyRange[];
  /** Synod's field `synod_resume`: the request continues a watch that was open until the start revision (N6). */
  readonly resumes: boolean;
  readonly start: number;
  readonly id: bigint;
  readonly filters: readonly number[];
  readonly previous: boolean;
  readonly fragments: boolean;
  readonly progress: boolean;
  readonly needs: readonly Need[];
}

type WatchRequest =
  | { readonly type: "create"; readonly request: CreateRequest }
  | { readonly type: "cancel"; readonly id: bigint }
  | { readonly type: "progress" }
  | { readonly type: "none" };

function readWatchRequest(call: EtcdCall, from: Message): WatchRequest {
  const create = from.message("create_request");
  if (create !== null) return { type: "create", request: { ...readCreateRequest(create), needs: call.needsOf(from) } };
  const cancel = from.message("cancel_request");
  if (cancel !== null) return { type: "cancel", id: cancel.int64("watch_id") };
  return from.message("progress_request") === null ? { type: "none" } : { type: "progress" };
}

const readCreateRequest = (from: Message): Omit<CreateRequest, "needs"> => ({
  key: from.bytes("key"),
  end: from.bytes("range_end"),
  also: from.messages("synod_ranges").map((one) => rangeOf({ key: one.bytes("key"), end: one.bytes("range_end") })),
  resumes: from.flag("synod_resume"),
  start: from.count("start_revision"),
  id: from.int64("watch_id"),
  filters: from.choices("filters", filterTypes),
  previous: from.flag("prev_kv"),
  fragments: from.flag("fragment"),
  progress: from.flag("progress_notify"),
});

/** An empty key means the smallest key. */
const rangeOf = ({ key, end }: Pick<CreateRequest, "key" | "end">): KeyRange =>
  rangeIn(key.length === 0 ? new Uint8Array([0]) : key, end);

export function needsOfWatchRequest(from: Message): readonly Need[] {
  const create = from.message("create_request");
  if (create === null) return [];
  const request = readCreateRequest(create);
  return needsOfWatch({ range: rangeOf(request), also: request.also });
}

/** @throws {EtcdError} if the first message is invalid. @throws {Problem} if its watch is forbidden. */
export async function watch(call: EtcdCall, body: ReadableStream<Uint8Array> | null): Promise<Response> {
  const messages = incoming(call.context, body);
  const first = await firstOf(messages, (from) => ({
    ...readWatchRequest(call, from),
    isOnce: from.flag("synod_once"),
  }));
  // A forbidden first watch fails the request, because many clients look only at the HTTP status. A forbidden later
  // watch is cancelled with a message.
  requirePermissions(call.context, first?.type === "create" ? first.request.needs : [anyRule]);
  const stream = new WatchStream(call);
  if (first?.isOnce === true) call.context.afterwards(stream.serveOnce(first, messages));
  else if (first !== null) call.context.afterwards(stream.serve(first, messages));
  else stream.endRequests();
  return stream.response();
}

class WatchStream {
  readonly #call: EtcdCall;
  readonly #lines: JsonStream;
  readonly #buffer = new BufferLimit(limits.compat.etcdPendingBytes);
  readonly #watches = new Map<bigint, EtcdWatch>();
  #nextId = 0n;
  #haveRequestsEnded = false;

  constructor(call: EtcdCall) {
    this.#call = call;
    this.#lines = new JsonStream(call.context, call.signal);
  }

  response(): Response {
    return this.#lines.response();
  }

  async serve(first: WatchRequest, messages: AsyncGenerator<Message, void>): Promise<void> {
    try {
      await this.#answer(first, await this.#now());
      const requests = understood(this.#call, messages, (problem) => void this.#lines.fail(problem));
      for await (const together of gathered(this.#call.context, requests, sizeOf, limits.compat.etcdWaitingBytes)) {
        if (this.#lines.gone.aborted) return;
        // One read of the revision serves all requests that arrived before it began.
        const now = await this.#now();
        for (const request of together) await this.#answer(request, now);
      }
      this.endRequests();
    } catch (error) {
      await this.#lines.fail(error);
    }
  }

  /** The client sends no further request. */
  endRequests(): void {
    this.#haveRequestsEnded = true;
    this.#closeIfDone();
  }

  /** The runtime would break off a response for which nothing can arrive, and log that the Worker has hung. */
  #closeIfDone(): void {
    if (this.#haveRequestsEnded && this.#watches.size === 0) this.#lines.close();
  }

  /** Answers one request without waiting for events, and ends the response. Only Synod's gRPC bridge asks for this. */
  async serveOnce(request: WatchRequest, messages: AsyncGenerator<Message, void>): Promise<void> {
    try {
      if (request.type === "create") await this.#readOnce(request.request);
      else await this.#answer(request, await this.#now());
      this.#lines.close();
    } catch (error) {
      await this.#lines.fail(error);
    }
    await messages.return();
  }

  /** Sends one page of events, after `created` only for a list of ranges. With a start revision, one replica is enough. */
  async #readOnce(request: CreateRequest): Promise<void> {
    const refused = this.#refused(request);
    if (refused !== null) return this.#refuse(0, refused);
    const now = request.start === 0 ? await this.#now() : null;
    const watch = this.#watchOf(request, request.id, now);
    if (request.also.length > 0) {
      // After `created`, the bridge would put all these watches on one request, which then ends at once.
      const moved = request.resumes ? null : await watch.moved();
      if (moved !== null) return this.#refuse(0, moved);
      await this.#sendResult(0, { created: true, synod_ranges: true });
    }
    const end = await watch.runOnce();
    if (end !== null) await this.#lines.write({ result: end });
  }

  /** @param now the store's revision, read after the request arrived. */
  async #answer(request: WatchRequest, now: number): Promise<void> {
    switch (request.type) {
      case "create":
        return this.#create(request.request, now);
      case "cancel":
        return this.#cancel(request.id, now);
      case "progress":
        return this.#progress(now);
      case "none":
        return;
    }
  }

  async #now(): Promise<number> {
    return (await readRevision(this.#call.context, { type: "linearizable" })).revision;
  }

  async #sendResult(at: number, fields: Readonly<Record<string, unknown>>): Promise<void> {
    const { context } = this.#call;
    const responseHeader = header(context, context.regions[0] ?? "", at);
    await this.#lines.write({ result: message({ header: responseHeader, ...fields }) });
  }

  async #create(request: CreateRequest, now: number): Promise<void> {
    const refused = this.#refused(request);
    if (refused !== null) return this.#refuse(now, refused);
    const id = request.id === 0n ? this.#freeId() : request.id;
    const created = this.#watchOf(request, id, now);
    this.#watches.set(id, created);
    await this.#sendResult(now, { watch_id: String(id), created: true, synod_ranges: request.also.length > 0 });
    this.#call.context.afterwards(this.#run(id, created));
  }

  /**
   * @param now the store's revision. At 10, a watch from 8 begins in the past, which may be compacted, and one from 11 does
   * not. Null if the revision was not read: every start then counts as past.
   */
  #watchOf(request: CreateRequest, id: bigint, now: number | null): EtcdWatch {
    const followed = {
      range: rangeOf(request),
      ...(request.also.length > 0 && { also: request.also }),
      puts: !request.filters.includes(noPut),
      deletes: !request.filters.includes(noDelete),
      previous: request.previous,
    };
    const { fragments, progress, start, resumes } = request;
    const from = start === 0 && now !== null ? startOf(now + 1) : positionOf(Math.max(0, start));
    const wanted = { id, followed, fragments, progress, resumes, isPast: now === null || from.revision <= now };
    return new EtcdWatch(this.#call.context, this.#lines, this.#buffer, wanted, from);
  }

  async #refuse(now: number, reason: string): Promise<void> {
    await this.#sendResult(now, { watch_id: "-1", created: true, canceled: true, cancel_reason: reason });
  }

  #refused(request: CreateRequest): string | null {
    const { id } = request;
    const ranges = [rangeOf(request), ...request.also];
    const denial = refusalOf(this.#call.context, request.needs);
    if (denial !== null) return etcdErrorOf(denial).message;
    if (ranges.some(({ key, end }) => end !== null && end <= key)) return "mvcc: watcher range is empty";
    const mostRanges = limits.compat.etcdWatchRanges;
    if (ranges.length > mostRanges) return `etcdserver: one watch has at most ${mostRanges} ranges`;
    if (id !== 0n && this.#watches.has(id)) return "mvcc: duplicate watch ID provided on the WatchStream";
    const most = limits.compat.etcdWatches;
    return this.#watches.size < most ? null : `etcdserver: one stream has at most ${most} watches`;
  }

  #freeId(): bigint {
    while (this.#watches.has(this.#nextId)) this.#nextId += 1n;
    this.#nextId += 1n;
    return this.#nextId - 1n;
  }

  async #run(id: bigint, running: EtcdWatch): Promise<void> {
    try {
      const end = await running.run();
      if (end !== null) await this.#lines.write({ result: end });
    } catch (error) {
      await this.#lines.fail(error);
    }
    if (this.#watches.get(id) === running) this.#watches.delete(id);
    this.#closeIfDone();
  }

  async #cancel(id: bigint, now: number): Promise<void> {
    const cancelled = this.#watches.get(id);
    if (cancelled === undefined) return;
    cancelled.cancel();
    this.#watches.delete(id);
    await this.#sendResult(now, { watch_id: String(id), canceled: true });
  }

  /** Sends the highest revision up to which every watch of the stream has sent all events. */
  async #progress(now: number): Promise<void> {
    let sentRevision = now;
    for (const one of this.#watches.values()) sentRevision = Math.min(sentRevision, await one.sentUpTo(sentRevision));
    await this.#sendResult(sentRevision, { watch_id: "-1" });
  }
}

/** Parses the messages. As in etcd's gateway, it stops silently at an invalid message or where the body breaks off. */
async function* understood(
  call: EtcdCall,
  messages: AsyncGenerator<Message, void>,
  onOverload: (problem: Problem) => void,
): AsyncGenerator<WatchRequest, void> {
  try {
    for await (const next of messages) yield readWatchRequest(call, next);
  } catch (error) {
    if (error instanceof Problem && error.code === "overloaded") onOverload(error);
  }
}

function sizeOf(request: WatchRequest): number {
  if (request.type !== "create") return limits.compat.etcdRequestBytes;
  const { key, end, also } = request.request;
  const sizes = [{ key, end }, ...also].map((range) => range.key.length + (range.end?.length ?? 0));
  return sizes.reduce((sum, size) => sum + size + limits.compat.etcdRequestBytes, 0);
}
