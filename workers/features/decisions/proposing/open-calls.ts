/**
 * The open calls of one proposer to the acceptors. Decides when a call counts as lost, so that the ballot is repeated.
 *
 * If one acceptor is silent while another answers, its call has probably stalled, and only a repetition helps. If all
 * are silent, the calls probably wait in the acceptors' queues, which a repetition would only lengthen. So a call can
 * time out only after another call was answered. Otherwise it stays open until the proposer's deadline (SPEC P14).
 */
import { limits } from "../../../../src/support/limits.ts";
import type { RequestContext } from "../../../context.ts";

export class OpenCalls {
  /** True once an acceptor has answered, but late. Unlike silence, that shows a queue and no outage. */
  hasLateAnswer = false;
  readonly #context: RequestContext;
  /** The open calls during which no other call was answered yet. Each is the function that starts its timeout. */
  readonly #withoutTimeout = new Set<(answerTookMs: number) => void>();

  constructor(context: RequestContext) {
    this.#context = context;
  }

  /**
   * @param call has just left, and stays open until the proposer's deadline.
   * @param allowedMs the call's timeout if the other acceptors answer promptly.
   * @returns the call's answer, or null if it has failed or counts as lost.
   */
  async watch<Answer>(call: Promise<Answer | null>, allowedMs: number): Promise<Answer | null> {
    const context = this.#context;
    const sentAt = context.now();
    const { promise: lost, resolve } = Promise.withResolvers<null>();
    let cancelTimeout = (): void => undefined;
    const startTimeout = (answerTookMs: number): void => {
      // If that answer was slow too, the queues are long, and this call's queue may be longer still.
      const lostAt = sentAt + Math.max(allowedMs, 2 * answerTookMs);
      cancelTimeout = context.after(Math.max(0, lostAt - context.now()), () => resolve(null));
    };

    this.#withoutTimeout.add(startTimeout);
    const answer = await Promise.race([call, lost]).finally(() => {
      this.#withoutTimeout.delete(startTimeout);
      cancelTimeout();
    });

    if (answer !== null) this.#noteAnswer(context.now() - sentAt);
    return answer;
  }

  #noteAnswer(tookMs: number): void {
    if (tookMs >= limits.gateway.lateCallMs) this.hasLateAnswer = true;
    for (const startTimeout of this.#withoutTimeout) startTimeout(tookMs);
    this.#withoutTimeout.clear();
  }
}
