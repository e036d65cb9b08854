/** Reads the messages of a client's stream: JSON values in a body that may stay open. */
import { limits } from "../../../../src/support/limits.ts";
import type { RequestContext } from "../../../context.ts";
import { charge, refusalOfSize } from "../../../http/permissions/token-limits.ts";
import { chunksOf } from "../../../http/bodies/bodies.ts";
import { discardWhileSent } from "../../../http/bodies/unread-body.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { EtcdError } from "../errors.ts";
import { parseExactly, Values } from "../json.ts";
import { Message } from "../message.ts";

/** As `incomingInChunks`, without the nulls between groups of messages. */
export async function* incoming(
  context: RequestContext,
  body: ReadableStream<Uint8Array> | null,
): AsyncGenerator<Message, void> {
  for await (const message of incomingInChunks(context, body)) if (message !== null) yield message;
}

/**
 * Yields the messages of a body, and null after each group of messages that arrived together. When the caller stops
 * reading, the rest of the body is discarded: here, or by the gateway if the first message was refused.
 * @throws {EtcdError} if a message is invalid.
 * @throws {Problem} if the isolate has no memory for a large message.
 */
export async function* incomingInChunks(
  context: RequestContext,
  body: ReadableStream<Uint8Array> | null,
): AsyncGenerator<Message | null, void> {
  const values = new Values(limits.compat.etcdBodyBytes);
  const incomplete = context.memory.waitingRequests.track(values, context);
  let isAccepted = false;
  const accepted = (text: string): Message => {
    // Each message counts against the token's rate limit, except the first: the request itself was counted for it.
    const refusal = isAccepted ? charge(context, text.length) : refusalOfSize(context, text.length);
    if (refusal !== null) throw refusal;
    return new Message(parseExactly(text));
  };
  try {
    for await (const bytes of chunksOf(body, true)) {
      for (const text of values.take(bytes)) {
        yield accepted(text);
        isAccepted = true;
      }
      if (!context.memory.waitingRequests.hasRoomFor(values)) throw noRoom();
      incomplete.count();
      if (isAccepted) yield null;
    }
  } finally {
    incomplete.end();
    if (isAccepted) await discardWhileSent(body);
  }
  const last = values.end();
  if (last !== null) yield accepted(last);
}

const noRoom = (): Problem =>
  new Problem("overloaded", "Synod is overloaded: too many requests wait at this gateway", { outcome: "not-applied" });

/** Reads the first message. If it is invalid, etcd's gateway reports a server error, and so does this function. */
export async function firstOf<T>(messages: AsyncGenerator<Message | null, void>, read: (message: Message) => T) {
  try {
    const first = await messages.next();
    return first.done === true || first.value === null ? null : read(first.value);
  } catch (error) {
    // Ending the generator releases its lock on the body's stream.
    await messages.return();
    throw error instanceof EtcdError && error.code === 3 ? new EtcdError(2, error.message) : error;
  }
}

/**
 * Reads ahead while the receiver is busy, and then returns all messages that have arrived in one list.
 * @param source must not throw.
 * @param most the total size at which reading stops until the receiver takes the list. It stops earlier if the isolate
 * is short of memory.
 */
export async function* gathered<T>(
  context: RequestContext,
  source: AsyncGenerator<T, void>,
  sizeOf: (one: T) => number,
  most: number,
): AsyncGenerator<readonly T[], void> {
  let waiting: T[] = [];
  const backlog = { bufferedAmount: 0 };
  const counter = context.memory.waitingRequests.track(backlog, context);
  /** The size of the list that the receiver has taken. */
  let takenSize = 0;
  let size = 0;
  let isOver = false;
  let changed = Promise.withResolvers<void>();
  const change = (): void => {
    changed.resolve();
    changed = Promise.withResolvers<void>();
  };
  const read = async (): Promise<void> => {
    for await (const one of source) {
      waiting.push(one);
      size += sizeOf(one);
      backlog.bufferedAmount = takenSize + size;
      change();
      while (size > 0 && (counter.lacksRoom() || size >= most)) await changed.promise;
    }
    isOver = true;
    change();
  };
  const reading = read();
  try {
    while (waiting.length > 0 || !isOver) {
      if (waiting.length === 0) {
        await changed.promise;
        continue;
      }
      const together = waiting;
      waiting = [];
      takenSize = size;
      size = 0;
      change();
      yield together;
      takenSize = 0;
      backlog.bufferedAmount = size;
    }
  } finally {
    counter.end();
  }
  await reading;
}
