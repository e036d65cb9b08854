/** Builds a request context with a transport that the test controls. */
import { env } from "cloudflare:workers";
import { Memory } from "../../workers/isolate/memory.ts";
import { contextOf } from "../../workers/arrival.ts";
import type { RequestContext } from "../../workers/context.ts";
import type { Transport } from "../../workers/adapters/port.ts";
import { freshNamespace } from "./api.ts";

/** @param wrap given the transport to the real objects. */
export function contextWith(
  wrap: (real: Transport) => Transport,
  namespace: string = freshNamespace(),
): RequestContext {
  const request = new Request(`http://synod.test${namespace}/`);
  const context = contextOf(request, env, { waitUntil: () => undefined });
  return { ...context, transport: wrap(context.transport), memory: new Memory(), onInitialized: undefined };
}
