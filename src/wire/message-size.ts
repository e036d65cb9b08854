/**
 * Shortens answers that exceed the maximum size of a message. The gateway could not decode a longer answer. It would
 * treat the replica as failed and send the same request to the next replica.
 */
import type { ClientReply } from "../replica/messages.ts";
import type { Outcome } from "../store/shared/command.ts";
import { limits } from "../support/limits.ts";

/** An answer of up to this many characters is never shortened in a batch. A write's outcome without results fits. */
const smallAnswerCharacters = 1024;
/** Reserved for the envelope and the separators, in characters. */
const frameCharacters = 1024;

/** @param sizeOf returns the number of characters of one encoded answer. */
export function fitToMessage(reply: ClientReply, sizeOf: (one: ClientReply) => number): ClientReply {
  if (reply.type !== "batch") return shortened(reply);
  let room = limits.log.messageBytes - frameCharacters - reply.replies.length * smallAnswerCharacters;
  const replies = reply.replies.map((one) => {
    const size = sizeOf(one);
    if (size <= smallAnswerCharacters) return one;
    if (size > room) return shortened(one);
    room -= size;
    return one;
  });
  return { type: "batch", replies };
}

/** Replaces a read's result with a `too-large` failure. A write keeps its outcome, and loses only its results. */
function shortened(reply: ClientReply): ClientReply {
  if (reply.type === "outcome") return { ...reply, outcome: withoutResponses(reply.outcome) };
  if (reply.type !== "result") return reply;
  const detail = `an answer has at most ${limits.log.messageBytes} characters: ask for less at once`;
  return { type: "failed", failure: "too-large", outcome: "not-applied", detail };
}

/** Removes the results of a transaction, the key of a refused `add`, or the contents of claimed jobs. */
export function withoutResponses(outcome: Outcome): Outcome {
  // The sum of a lone `add` is as short as the outcome of a put, so it stays.
  if (outcome.type === "txn" && outcome.responses?.length === 1 && outcome.responses[0]?.type === "add") return outcome;
  if (outcome.type === "txn") return { ...outcome, responses: null };
  if (outcome.type === "refused") {
    const { counter: _, ...refused } = outcome;
    return refused;
  }
  if (outcome.type !== "jobs" || outcome.answer.type !== "exchanged") return outcome;
  const { contents: _, ...answer } = outcome.answer;
  return { ...outcome, answer };
}
