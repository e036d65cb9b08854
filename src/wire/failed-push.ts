/**
 * The response with which the handler of a pushed job reports an error and its stack. The stack is in the body, because
 * proxies refuse long headers. Pure.
 */
import { parseJson } from "../support/json-shape.ts";

export const failureMediaType = "application/vnd.synod.failure+json";

export interface PushFailure {
  readonly message: string;
  readonly stack?: string;
}

interface ResponseHead {
  readonly ok: boolean;
  readonly headers: { get(name: string): string | null };
}

export const hasFailureBody = ({ ok, headers }: ResponseHead): boolean =>
  !ok && headers.get("content-type")?.split(";", 1)[0]?.trim().toLowerCase() === failureMediaType;

/** Reads a body of `failureMediaType`. If it is not such an object, the whole text is the message. */
export function failureIn(text: string): PushFailure {
  const { message, stack } = Object(parseJson(text)) as Readonly<Record<string, unknown>>;
  if (typeof message !== "string") return { message: text };
  return typeof stack === "string" ? { message, stack } : { message };
}
