/** The signature of the stages that `../stages.ts` lists. Each stage but the last gets the following one as `next`. */
import type { ClientReply, ClientRequest } from "../../../src/replica/messages.ts";
import type { ReplicaReply, RequestContext } from "../../context.ts";
import type { AnswerWait } from "./answer-wait.ts";

export type { ReplicaReply };

/**
 * A stage up to the choice of a replica.
 * @param until the request's deadline, by `context.now()`.
 * @param firstCopyMs only for a read. In a quiet namespace, the second replica gets its copy after at most this time.
 */
export type Stage<Result> = (
  context: RequestContext,
  request: ClientRequest,
  until: number,
  firstCopyMs?: number,
) => Promise<Result>;

/** Such a stage throws a `Problem` if no replica gives a successful answer. */
export type SendToAny = Stage<ReplicaReply>;

/**
 * A stage after the choice of a replica. Its result is null if that replica does not answer.
 * @param wait gets the replica's signs of life.
 */
export type SendToOne = (
  context: RequestContext,
  request: ClientRequest,
  until: number,
  region: string,
  wait?: AnswerWait,
) => Promise<ClientReply | null>;

export type FailedReply = Extract<ClientReply, { type: "failed" }>;

export interface Settled {
  readonly region: string;
  /** Null if the call failed. */
  readonly reply: ClientReply | null;
}
