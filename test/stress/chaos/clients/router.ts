/** Chooses a region for a client's request, sends it, and records failures. */
import type { Recording } from "../recording.ts";
import type { Choice } from "./choice.ts";
import { exchange, problemIn, type Answer, type Exchange, type Problem, type Sending } from "./http.ts";
import { pause } from "./pause.ts";

export interface Router {
  readonly gateways: ReadonlyMap<string, string>;
  readonly choice: Choice;
  readonly recording: Recording;
}

/** A dead gateway refuses connections at once. Without a pause, clients would spend the run retrying it. */
const afterRefusalMs = 150;

/** The problem codes that injected faults can cause. Any other code is a violation. `judge/initialization.ts` judges the last one. */
const explained: ReadonlySet<string> = new Set([
  "no-quorum",
  "overloaded",
  "catching-up",
  "deadline-passed",
  "founding-incomplete",
]);

export async function send(
  { gateways, choice, recording }: Router,
  path: string,
  sending?: Sending,
): Promise<Exchange> {
  const region = choice.next();
  const exchanged = await exchange(`${gateways.get(region)}${path}`, sending);
  const { reply, calledAt, returnedAt } = exchanged;
  switch (reply.type) {
    case "answered":
      if (reply.answer.status >= 500) choice.failed(region);
      if (reply.answer.status >= 500 && problemIn(reply.answer).code === "founding-incomplete")
        recording.uninitialized.push({ region, what: path, calledAt, returnedAt });
      break;
    case "not-sent":
      choice.failed(region);
      recording.trouble("nobody listened");
      await pause(afterRefusalMs);
      break;
    case "no-answer":
      // An abandoned request is not a failure of the region.
      if (reply.why === "walked away") break;
      choice.failed(region);
      recording.trouble(reply.why);
      if (reply.why === "silence") recording.silences.push({ region, what: path, calledAt, returnedAt });
  }
  return exchanged;
}

/** Reads a problem, and notes it if no fault explains it. */
export function troubleIn({ recording }: Pick<Router, "recording">, what: string, answer: Answer): Problem {
  const problem = problemIn(answer);
  recording.trouble(problem.code);
  if (!explained.has(problem.code)) {
    recording.surprises.push(`${what} was answered ${answer.status} ${answer.body.slice(0, 300)}`);
  }
  return problem;
}
