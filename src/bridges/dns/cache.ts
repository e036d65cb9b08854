/** The answers that `synod dns` has received, within a fixed bound. An expired answer stays until its room is needed. */
import { foldedLabel } from "../../dns/labels.ts";
import type { AnswerLayout, DnsQuery, DnsQuestion } from "../../dns/message.ts";
import { bridgeLimits } from "./limits.ts";

export interface CachedAnswer {
  readonly bytes: Uint8Array<ArrayBuffer>;
  readonly layout: AnswerLayout;
  /** When the answer was made, and when it expires, in ms of the bridge's clock. */
  readonly since: number;
  readonly until: number;
}

export class AnswerCache {
  /** The least recently used answer comes first. */
  readonly #answers = new Map<string, CachedAnswer>();
  #bytes = 0;

  /** The answer to an equal query. It may have expired. */
  get(query: DnsQuery): CachedAnswer | undefined {
    return this.#use(keyOf(query));
  }

  /** The newest answer to the question, whatever flags its query had. Resolvers change their flags after a timeout. */
  newest(question: DnsQuestion): CachedAnswer | undefined {
    const prefix = questionKey(question);
    const answers = allFlagKeys.flatMap((flags) => this.#use(prefix + flags) ?? []);
    return answers.toSorted((a, b) => b.since - a.since)[0];
  }

  set(query: DnsQuery, answer: CachedAnswer): void {
    const key = keyOf(query);
    this.#remove(key);
    this.#answers.set(key, answer);
    this.#bytes += answer.bytes.length;

    for (const oldest of this.#answers.keys()) {
      if (this.#answers.size <= bridgeLimits.answers && this.#bytes <= bridgeLimits.answerBytes) return;
      this.#remove(oldest);
    }
  }

  #use(key: string): CachedAnswer | undefined {
    const answer = this.#answers.get(key);
    if (answer === undefined) return undefined;

    this.#answers.delete(key);
    this.#answers.set(key, answer);
    return answer;
  }

  #remove(key: string): void {
    this.#bytes -= this.#answers.get(key)?.bytes.length ?? 0;
    this.#answers.delete(key);
  }
}

/** All fields of a query that its answer may depend on. */
export const keyOf = ({ header, question, edns }: DnsQuery): string =>
  questionKey(question) + flagKey(header.checkingDisabled, edns?.dnssecOk ?? null);

const questionKey = (question: DnsQuestion): string =>
  JSON.stringify([question.name.map(foldedLabel), question.type, question.class]);

/** @param dnssecOk null for a query without EDNS. */
const flagKey = (checkingDisabled: boolean, dnssecOk: boolean | null): string => `${checkingDisabled} ${dnssecOk}`;

const allFlagKeys: readonly string[] = [false, true].flatMap((checkingDisabled) =>
  [null, false, true].map((dnssecOk) => flagKey(checkingDisabled, dnssecOk)),
);
