/**
 * Many small requests of one client over one WebSocket. A frame holds requests, each with an id that the client chose.
 * Answers are sent with these ids as soon as they are known, in any order. Requests that arrive while calls are in
 * progress are sent to a replica as one batch. This file stores nothing durable: a client that loses the socket retries
 * its unanswered requests under their idempotency keys (SPEC U1, X1).
 *
 * The socket ends at the gateway. One at a replica would save a call for each batch, but would end with that replica.
 * Open requests have no order, because that would allow only one batch at a time.
 */
import * as v from "valibot";
import { revision } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import type { Consistency, ReadRequest, WriteRequest } from "../../../../src/replica/messages.ts";
import { isList } from "../../../../src/support/json/json-shape.ts";
import { askBatch, type Part } from "../../../replica-client/batches.ts";
import { freshIdentity, partIdentity, type WriteIdentity } from "../../../http/identity.ts";
import { faultText, readBy } from "../../../http/bodies/field-faults.ts";
import { Room } from "../../../http/bodies/large-bodies.ts";
import { wholeSchema } from "../../../http/bodies/fields.ts";
import { parseOperation, fingerprinted, isPlainPut, needsOfParsed, operationSchema, toJson } from "../batch-json.ts";
import type { ParsedOperation } from "../batch-json.ts";
import { refusalOf } from "../../../http/permissions/permit.ts";
import { charge } from "../../../http/permissions/token-limits.ts";
import { Problem, problemDocument, problemOf } from "../../../http/responses/problems.ts";
import { refuseDeleted } from "../../namespaces/deleted.ts";
import type { Conversation, SocketSink } from "../../../http/streams/socket-sink.ts";
import { strictJson } from "../../../http/bodies/strict-json.ts";
import { isSpent, memoryPart, type RequestContext } from "../../../context.ts";
import { writeRequest } from "../../../replica-client/writes.ts";
import type { BacklogCounter } from "../../../../src/support/memory/backlogs.ts";
import { ConnectionLimit } from "../../../http/streams/connection-limit.ts";
import { meanBytes, postponedReads } from "./pipeline-reads.ts";
import { PipelineWindow } from "./pipeline-window.ts";

/** The open pipelines of this isolate. */
export const pipelinesOf = memoryPart(() => new ConnectionLimit());

/** Close codes of RFC 6455, section 7.4.1. */
const unsupportedData = 1003;
const invalidPayload = 1007;
const policyViolation = 1008;
const messageTooBig = 1009;
/** Synod's own close code for a client that does not read its answers. */
const notRead = 4408;

/** Requests are batched by kind, so a fast kind does not wait for a slow one. */
type Kind = "write" | "read" | "local";
interface Waiting {
  readonly id: number;
  readonly kind: Kind;
  readonly parsed: ParsedOperation;
  readonly consistency: Consistency;
  readonly idempotencyKey: string | null;
  readonly size: number;
  /** For a read that is sent again because its value has found no room: the size of that value, or an estimate. */
  readonly expectedBytes?: number;
}
interface Lane {
  readonly waiting: Waiting[];
  readonly window: PipelineWindow;
  /** The mean size of the results of its last call. Null before the first answer. */
  resultBytes: number | null;
}

const frameSchema = v.strictObject({ requests: v.custom<readonly unknown[]>(isList, "must be a list") });
const mostRequests = `a frame must have 1 to ${limits.requests.batchOperations} requests`;
const idSchema = wholeSchema(0);
const keySchema = v.optional(
  v.pipe(
    v.string(),
    v.regex(
      new RegExp(`^[\\u0021-\\u007e]{1,${limits.requests.idempotencyKeyCharacters}}$`),
      `must have 1 to ${limits.requests.idempotencyKeyCharacters} visible ASCII characters`,
    ),
  ),
);
const consistencySchema = v.optional(
  v.union(
    [
      v.picklist(["linearizable", "local"]),
      v.strictObject({ atLeast: wholeSchema(0) }),
      v.strictObject({ maxAgeMs: wholeSchema(0) }),
    ],
    `must be "linearizable", "local", {"atLeast": <revision>} or {"maxAgeMs": <milliseconds>}`,
  ),
);

export class Pipeline implements Conversation {
  readonly #context: RequestContext;
  readonly #sink: SocketSink;
  readonly #unanswered = new Set<number>();
  readonly #lanes: Readonly<Record<Kind, Lane>>;
  /** The room for the large values of the unanswered requests, within the limit of all bodies in this isolate. */
  readonly #held: Room;
  #heldBytes = 0;
  /** The memory of the unanswered requests, without their large values. */
  readonly #backlog = { bufferedAmount: 0 };
  readonly #backlogCounter: BacklogCounter;
  readonly #stopTimer: (() => void) | undefined;
  #calls = 0;
  #bytes = 0;
  /** True while the client has too many unread answers. No calls are sent until it reads them. */
  #isStalled = false;
  #closed = false;

  constructor(context: RequestContext, sink: SocketSink) {
    this.#context = context;
    this.#sink = sink;
    this.#held = new Room(context);
    this.#backlogCounter = context.memory.waitingRequests.track(this.#backlog, context);
    const lane = (resultBytes: number | null): Lane => ({
      waiting: [],
      window: new PipelineWindow(context),
      resultBytes,
    });
    this.#lanes = { write: lane(0), read: lane(null), local: lane(null) };
    // Z40: an idle client must give up the socket too. Otherwise a write could meet its forced end.
    const spentAt = context.client?.spentAt;
    if (spentAt !== undefined) this.#stopTimer = context.after(spentAt - context.now(), () => this.#send([], true));
  }

  /** The client has disconnected. Calls in progress continue, and their answers are dropped. */
  end(): void {
    this.#closed = true;
    this.#stopTimer?.();
    this.#held.release();
    this.#backlogCounter.end();
  }

  /** @param frame as received. An invalid frame closes the socket. An invalid request in a valid frame does not. */
  take(frame: unknown): void {
    if (this.#closed) return;
    if (typeof frame !== "string") return this.#close(unsupportedData, "frames must be JSON text");
    if (frame.length > limits.requests.keysBodyBytes) {
      return this.#close(messageTooBig, `a frame may have at most ${limits.requests.keysBodyBytes} characters`);
    }
    const parsed = strictJson(frame);
    if (!parsed.ok) return this.#close(invalidPayload, parsed.reason);
    const read = readBy(frameSchema, parsed.value);
    if (!read.ok) return this.#close(invalidPayload, faultText(read.fault, "the frame"));
    const { requests } = read.value;
    if (requests.length < 1 || requests.length > limits.requests.batchOperations) {
      return this.#close(invalidPayload, mostRequests);
    }
    const refused: object[] = [];
    const lacksRoom = this.#backlogCounter.lacksRoom();
    for (const [index, request] of requests.entries()) {
      const problem = this.#takeOne(request, `requests.${index}`, lacksRoom);
      if (this.#closed) return;
      if (problem !== null) refused.push(problem);
    }
    this.#backlogCounter.count();
    this.#sendResults(refused);
    for (const kind of ["write", "read", "local"] as const) this.#drive(this.#lanes[kind]);
  }

  /**
   * @param lacksRoom true if the isolate has no memory for further requests of this pipeline.
   * @returns the answer to a refused request, or null.
   */
  #takeOne(request: unknown, at: string, lacksRoom: boolean): object | null {
    const fields = typeof request === "object" && request !== null && !isList(request) ? request : {};
    const { id, idempotencyKey, consistency, ...operation } = fields as Readonly<Record<string, unknown>>;
    const known = v.safeParse(idSchema, id);
    // A request without a valid id cannot be answered, and the client would wait for ever.
    if (!known.success) {
      this.#close(invalidPayload, `${at}.id: ${known.issues[0].message}`);
      return null;
    }
    if (this.#unanswered.has(known.output)) {
      this.#close(policyViolation, `${at}.id: ${known.output} is still unanswered`);
      return null;
    }
    try {
      if (lacksRoom) throw new Problem("overloaded", "too many requests wait at this gateway");
      const waiting = this.#read(known.output, operation, idempotencyKey, consistency, at);
      this.#unanswered.add(waiting.id);
      this.#bytes += waiting.size;
      this.#backlog.bufferedAmount += memoryOf(waiting);
      this.#lanes[waiting.kind].waiting.push(waiting);
      return null;
    } catch (error) {
      const problem = problemDocument(problemOf(error), "POST");
      return { id: known.output, status: problem.status, problem };
    }
  }

  #read(id: number, operation: object, givenKey: unknown, givenConsistency: unknown, at: string): Waiting {
    const parsed = parseOperation(isPlainPut(operation) ? operation : parsedBy(operationSchema, operation, at), at);
    const idempotencyKey =
      givenKey === undefined ? null : (parsedBy(keySchema, givenKey, `${at}.idempotencyKey`) ?? null);
    const consistency =
      givenConsistency === undefined ? undefined : parsedBy(consistencySchema, givenConsistency, `${at}.consistency`);
    if (parsed.type === "get" ? idempotencyKey !== null : consistency !== undefined) {
      throw new Problem("invalid-body", `${at}: a consistency applies to reads, an idempotency key to writes`);
    }
    if (this.#unanswered.size >= limits.gateway.pipelineUnanswered || this.#bytes > limits.gateway.pipelineBytes) {
      const most = `${limits.gateway.pipelineUnanswered} requests, or ${limits.gateway.pipelineBytes} bytes of values`;
      throw new Problem("overloaded", `at most ${most} may be unanswered`);
    }
    const level = consistencyOf(consistency);
    const kind = parsed.type !== "get" ? "write" : level.type === "local" && level.maxAgeMs === null ? "local" : "read";
    const size = valueSizeOf(parsed);
    const refusal = charge(this.#context, size);
    if (refusal !== null) throw refusal;
    if (isCounted(size)) this.#hold(size);
    return { id, kind, parsed, consistency: level, idempotencyKey, size };
  }

  /** @throws {Problem} if further bytes find no room. */
  #hold(moreBytes: number): void {
    this.#held.hold(this.#heldBytes + moreBytes);
    this.#heldBytes += moreBytes;
  }

  /** @returns true while the client has too many unread answers. Further calls would fill this gateway's memory. */
  #isHeldUp(): boolean {
    if (this.#isStalled) return true;
    if (!this.#hasTooMuchUnread()) return false;
    this.#isStalled = true;
    this.#lookAgain(this.#sink.unread, this.#context.now());
    return true;
  }

  #hasTooMuchUnread(): boolean {
    return this.#sink.unread > unreadBytes(this.#context) || this.#sink.lacksRoom;
  }

  /** Polls a stalled client. @param before its unread bytes at `since`, the time when it last read something. */
  #lookAgain(before: number, since: number): void {
    this.#context.after(limits.gateway.pipelineLookMs, () => {
      if (this.#closed) return;
      const now = this.#context.now();
      const { unread } = this.#sink;
      if (!this.#hasTooMuchUnread()) {
        this.#isStalled = false;
        for (const lane of Object.values(this.#lanes)) this.#drive(lane);
      } else if (unread < before) this.#lookAgain(unread, now);
      else if (now - since < limits.gateway.pipelineStallMs) this.#lookAgain(unread, since);
      else this.#close(notRead, `answers were not read for ${limits.gateway.pipelineStallMs} ms`);
    });
  }

  #drive(lane: Lane): void {
    if (lane.waiting.length === 0 || this.#isHeldUp()) return;
    for (let { room } = lane.window; lane.waiting.length > 0 && room > 0; { room } = lane.window) {
      const coalesced = lane.waiting.splice(0, fittingOf(lane, room, unreadBytes(this.#context)));
      this.#context.afterwards(
        this.#carry(lane, coalesced, lane.window.begin(coalesced.length)).finally(() => {
          if (!this.#closed) this.#drive(lane);
        }),
      );
    }
  }

  async #carry(lane: Lane, coalesced: readonly Waiting[], ended: (parts: readonly Part[]) => void): Promise<void> {
    this.#calls += 1;
    let parts: readonly Part[] = [];
    let failure: Part | undefined;
    const room = new Room(this.#context);
    const countedBytes = coalesced.reduce((sum, { size }) => sum + (isCounted(size) ? size : 0), 0);
    try {
      refuseDeleted(this.#context);
      if (countedBytes > 0) await room.turn(countedBytes);
      // A pipeline paces its own calls. In a shared call, a lone request would wait a second time.
      const context = { ...this.#context, coalesces: false };
      const refusals =
        context.access && coalesced.map(({ parsed }) => refusalOf(context, needsOfParsed(context, parsed)));
      parts = await askBatch(context, await this.#requestsOf(coalesced), refusals ?? []);
    } catch (error) {
      // The problem and its outcome hold for every request in the batch.
      failure = { type: "problem", problem: problemOf(error) };
    }
    room.release();
    ended(parts);
    if (parts.length > 0) lane.resultBytes = meanBytes(parts);
    const postponed = postponedReads(
      coalesced[0]?.kind === "write" ? [] : parts,
      unreadBytes(this.#context) - this.#sink.unread,
    );
    const results: object[] = [];
    coalesced.forEach((one, index) => {
      const expectedBytes = postponed.get(index);
      if (expectedBytes !== undefined) return void this.#lanes[one.kind].waiting.push({ ...one, expectedBytes });
      results.push(answerOf(one, failure ?? parts[index]));
      this.#unanswered.delete(one.id);
      this.#bytes -= one.size;
      this.#backlog.bufferedAmount -= memoryOf(one);
    });
    this.#backlogCounter.count();
    if (countedBytes > 0 && !this.#closed) this.#hold(-countedBytes);
    this.#sendResults(results);
  }

  async #requestsOf(coalesced: readonly Waiting[]): Promise<readonly (WriteRequest | ReadRequest)[]> {
    const isKeyed = coalesced.some(({ idempotencyKey }) => idempotencyKey !== null);
    const identities = isKeyed ? await Promise.all(coalesced.map(async (one) => this.#identityOf(one))) : [];
    return coalesced.map((one, at) => this.#requestOf(one, identities[at] ?? null));
  }

  async #identityOf({ parsed, idempotencyKey }: Waiting): Promise<WriteIdentity | null> {
    if (parsed.type === "get" || idempotencyKey === null) return null;
    return partIdentity(idempotencyKey, this.#context, 0, fingerprinted(parsed.operation, null));
  }

  #requestOf({ parsed, consistency }: Waiting, known: WriteIdentity | null): WriteRequest | ReadRequest {
    if (parsed.type === "get") return { type: "read", consistency, query: { type: "get", key: parsed.key.stored } };
    const identity = known ?? freshIdentity(this.#context.random);
    return writeRequest(this.#context, { identity, guard: null, operation: parsed.operation });
  }

  /** Sends one frame. Its flag `last` asks the client for a new socket, as the platform limits a socket's calls. */
  #sendResults(results: readonly object[]): void {
    if (this.#closed || results.length === 0) return;
    // Refusals are sent even while the client is stalled, so a client that never reads must be disconnected.
    if (this.#sink.unread > limits.gateway.pipelineUnreadMostBytes) {
      return this.#close(notRead, `${limits.gateway.pipelineUnreadMostBytes} bytes of answers were not read`);
    }
    this.#send(results, this.#calls >= limits.gateway.pipelineCallsInAll || isSpent(this.#context));
  }

  #send(results: readonly object[], last: boolean): void {
    this.#sink.send(JSON.stringify(last ? { results, last } : { results }));
  }

  #close(code: number, reason: string): void {
    this.end();
    this.#sink.close(code, reason);
  }
}

/**
 * How many of the first `most` requests fit one call. The size limit leaves room for escaping to double the values.
 * @param mostReadBytes the expected values of the reads must not exceed this, unless the call has only one.
 */
function fittingOf({ waiting, resultBytes }: Lane, most: number, mostReadBytes: number): number {
  // Among many pipelines, the first calls are careful, because all of them might return 4 MiB at once.
  const isCrowded = mostReadBytes < limits.gateway.pipelineUnreadBytes;
  const usualBytes = resultBytes ?? (isCrowded ? limits.gateway.pipelineFirstReadBytes : 0);

  let [written, read] = [0, 0];
  for (let count = 0; count < Math.min(most, waiting.length); count += 1) {
    written += waiting[count]?.size ?? 0;
    read += waiting[count]?.expectedBytes ?? usualBytes;
    if (written > limits.requests.valueBytes || (count > 0 && read > mostReadBytes / limits.gateway.pipelineCalls))
      return count;
  }
  return most;
}

const valueSizeOf = (parsed: ParsedOperation): number =>
  parsed.type === "get" || parsed.operation.type !== "put"
    ? 0
    : (parsed.operation.text ?? parsed.operation.value).length;

/** As in a request of its own, a small value does not compete with large bodies for room (SPEC G41). */
const isCounted = (size: number): boolean => size > limits.memory.uncountedBodyBytes;

/** What a request adds to its pipeline's backlog. A large value counts as a body instead. */
const memoryOf = ({ parsed, size }: Waiting): number =>
  limits.memory.waitingRequestBytes + parsed.key.stored.length + (isCounted(size) ? 0 : size);

/** The bytes that one client may leave unread. The limit shrinks with the number of pipelines. */
const unreadBytes = (context: RequestContext): number =>
  Math.min(
    limits.gateway.pipelineUnreadBytes,
    limits.gateway.pipelinesUnreadBytes / Math.max(1, pipelinesOf(context).size),
  );

function answerOf({ id, parsed, consistency }: Waiting, part: Part | undefined): object {
  return {
    id,
    ...toJson(part ?? { type: "problem", problem: new Problem("internal", "no part") }, parsed, consistency),
  };
}

function parsedBy<T>(schema: v.GenericSchema<unknown, T>, value: unknown, at: string): T {
  const read = readBy(schema, value);
  if (read.ok) return read.value;
  const { path, message } = read.fault;
  throw new Problem("invalid-body", `${[at, ...path].join(".")}: ${message}`);
}

function consistencyOf(given: v.InferOutput<typeof consistencySchema>): Consistency {
  if (given === undefined || given === "linearizable") return { type: "linearizable" };
  if (given === "local") return { type: "local", maxAgeMs: null };
  return "atLeast" in given
    ? { type: "session", atLeast: revision(given.atLeast) }
    : { type: "local", maxAgeMs: given.maxAgeMs };
}
