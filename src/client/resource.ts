/** One path of the API that takes and returns JSON. Queues, schedules, workflows and runs are built on it. */
import { jsonOf } from "./json.ts";
import type { CallOptions } from "./keys/store.ts";
import { segment } from "./transport.ts";
import type { Fence, Request, Transport } from "./transport.ts";

export interface WaitOptions extends CallOptions {
  /** Seconds to wait for the end, at most 60. */
  readonly wait?: number | undefined;
}

/** @param rest what follows the resource's path. Writes take effect once, however often they are repeated. */
export type Resource = <Result>(
  method: Request["method"],
  rest: string,
  options?: WaitOptions,
  body?: unknown,
) => Promise<Result>;

/** @param kind in the singular, such as `queue`. */
export const resource = (transport: Transport, kind: string, name: string, fence?: Fence): Resource =>
  resourceAt(transport, `/${kind}s/${segment(name, `the ${kind}`)}`, fence);

export function resourceAt(transport: Transport, path: string, fence?: Fence): Resource {
  return async <Result>(
    method: Request["method"],
    rest: string,
    { signal, wait }: WaitOptions = {},
    body?: unknown,
  ) => {
    const waitMs = (wait ?? 0) * 1000;
    const { json } = await transport.send({
      method,
      path: `${path}${rest}${wait === undefined ? "" : `${rest.includes("?") ? "&" : "?"}wait=${wait}`}`,
      headers: body === undefined ? {} : { "content-type": "application/json" },
      body: jsonOf(body),
      repeatable: method === "GET" ? "reads" : "once",
      fence,
      signal,
      waitMs,
      timeoutMs: waitMs + transport.timeoutMs,
    });
    return json as Result;
  };
}
