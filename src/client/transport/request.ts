/** What the methods of the library pass to the transport, and what they get back. */
import type { ErrorCode, SynodError } from "../error.ts";
import { jsonOf } from "../json.ts";
import type { Lifetime, Moment } from "../limited.ts";

/** What a second execution of the request does. `once`: the request gets an idempotency key. */
export type Repeatable = "reads" | "same-effect" | "once" | "never";

/** Synod applies a fenced write only while a lock, a leadership or an attempt at a job is valid. */
export interface Fence {
  /** `If-Lock`, `If-Election` or `If-Attempt`. */
  readonly headers: Readonly<Record<string, string>>;
  /** Called with every error of a fenced write. */
  readonly onError?: (error: SynodError) => void;
}

export interface Request {
  readonly method: "GET" | "PUT" | "PATCH" | "POST" | "DELETE";
  /** The path below the namespace, encoded. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array | undefined;
  readonly repeatable: Repeatable;
  /** For `once`. Default: a new one. */
  readonly idempotencyKey?: string;
  /** The size of a batch. */
  readonly operations?: number;
  /** Reads ignore it. */
  readonly fence?: Fence | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Until all attempts end. Default: the client's. */
  readonly timeoutMs?: number | undefined;
  /** How long the server may wait before it responds, in ms. */
  readonly waitMs?: number;
  /** Default: the client's. Another one lets the request outlive `close`. */
  readonly lifetime?: Lifetime;
  /** Problems that only the caller can solve, although a repetition might succeed. */
  readonly final?: readonly ErrorCode[];
  /** Called with each response. Throws an error to have the request treated as failed with it. */
  readonly accept?: (response: ReceivedResponse) => void;
}

export interface ReceivedResponse {
  readonly status: number;
  readonly json: unknown;
  /** The request took effect after this moment, so a time to live counts from it. */
  readonly sent: Moment;
}

export const jsonBody = (value: unknown, headers?: Request["headers"]): Pick<Request, "headers" | "body"> => ({
  headers: { "content-type": "application/json", ...headers },
  body: jsonOf(value),
});
