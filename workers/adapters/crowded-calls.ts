/**
 * Calls between the processes of a local cluster while a gateway is busy (SPEC G70). Cloudflare does not use this code.
 *
 * The runtime sends a remote call, or its answer, only when the event loop is idle. Under a crowd it never is. All votes
 * of that process would stop, and other clients would lose their locks. An HTTP request leaves at once. But it slows a
 * put by a quarter, so the processes use HTTP only under a crowd (record 0111).
 *
 * The request has the call's target in a header, and the message as its body. The response has one line for each sign of
 * life, and then `=` with the answer or `!` with the error. UTF-8 would change half of a surrogate pair, but
 * `JSON.stringify` has escaped those in each message.
 */
import { limits } from "../../src/support/limits.ts";
import type { ObjectAddress, OnAlive, Port } from "./port.ts";

/** When a request last found a busy gateway: that of this process, and that of a process which has called this one. */
const busyAt = { own: -Infinity, peer: -Infinity };

const isRecent = (at: number): boolean => Math.abs(Date.now() - at) < limits.gateway.crowdMs;

export function noteBusyGateway(): void {
  busyAt.own = Date.now();
}

/**
 * Whether a call with this timeout goes over HTTP. That also holds in an idle process whose peer is busy, because the peer
 * would not answer a remote call. Long waits stay remote calls, because each HTTP call takes a connection.
 */
export const needsHttp = (timeoutMs: number): boolean =>
  timeoutMs <= limits.gateway.crowdCallMs && (isRecent(busyAt.own) || isRecent(busyAt.peer));

/** The entrypoint of another region's process. */
export interface PeerProcess {
  fetch(url: string, init: RequestInit): Promise<Response>;
}

export interface ProcessCall {
  readonly secret: string;
  readonly port: Port;
  readonly address: ObjectAddress;
  readonly message: string;
  readonly onAlive?: OnAlive | undefined;
}

/** Handles a call. Its arguments are not validated yet. */
export type CallHandler = (
  secret: unknown,
  port: unknown,
  address: unknown,
  message: string,
  onAlive?: OnAlive,
) => Promise<string>;

const callHeader = "synod-call";
/** The status of a response that begins with a sign of life. Other responses are read in one piece, which costs less. */
const streamedStatus = 202;

/** @throws {Error} the object's error, or the runtime's if the process cannot be reached or ends during the call. */
export async function callOverHttp(peer: PeerProcess, call: ProcessCall): Promise<string> {
  const { secret, port, address, message, onAlive } = call;
  const headers = {
    [callHeader]: JSON.stringify([secret, port, address, onAlive !== undefined, isRecent(busyAt.own)]),
  };
  const response = await peer.fetch("http://region/", { method: "POST", headers, body: message });

  const isStreamed = response.status === streamedStatus && response.body !== null;
  const ending = isStreamed ? await readPastSigns(response.body, onAlive) : await response.text();
  if (ending.startsWith("=")) return ending.slice(1);
  throw new Error(ending.startsWith("!") ? ending.slice(1) : `no answer in a response with status ${response.status}`);
}

/** Passes on each sign of life as it arrives. @returns the rest of the body. */
async function readPastSigns(body: ReadableStream, onAlive: OnAlive | undefined): Promise<string> {
  let rest = "";
  let hasEndingBegun = false;
  for await (const text of body.pipeThrough(new TextDecoderStream())) {
    rest += text;
    while (!hasEndingBegun) {
      hasEndingBegun = /^[=!]/.test(rest);
      const lineEnd = rest.indexOf("\n");
      if (hasEndingBegun || lineEnd < 0) break;
      onAlive?.(Number(rest.slice(0, lineEnd)));
      rest = rest.slice(lineEnd + 1);
    }
  }
  return rest;
}

/** @returns no fields if the header is malformed. */
function fieldsIn(header: string): readonly unknown[] {
  try {
    const fields: unknown = JSON.parse(header);
    return Array.isArray(fields) ? fields : [];
  } catch {
    return [];
  }
}

/** Responds at the first sign of life, or else with the answer. */
export async function answerOverHttp(
  request: Request,
  isSecret: (given: unknown) => boolean,
  handle: CallHandler,
): Promise<Response> {
  const header = request.headers.get(callHeader);
  if (header === null) return new Response("this entrypoint accepts only the calls of other regions", { status: 404 });
  const [secret, port, address, wantsSigns, isCallerBusy] = fieldsIn(header);
  // Any local program can reach a link's port. It must neither slow the calls of this process, nor fill its memory.
  if (!isSecret(secret)) return new Response("!wrong secret");
  if (isCallerBusy === true) busyAt.peer = Date.now();
  const message = await request.text();

  const response = Promise.withResolvers<Response>();
  let stream: WritableStreamDefaultWriter<string> | null = null;
  const onAlive: OnAlive = (nextMs) => {
    if (stream === null) {
      const { readable, writable } = new TextEncoderStream();
      stream = writable.getWriter();
      response.resolve(new Response(readable, { status: streamedStatus }));
    }
    stream.write(`${nextMs}\n`).catch(ignore);
  };
  const end = (ending: string): void => {
    if (stream === null) return response.resolve(new Response(ending));
    stream.write(ending).catch(ignore);
    stream.close().catch(ignore);
  };

  handle(secret, port, address, message, wantsSigns === true ? onAlive : undefined).then(
    (answer) => end(`=${answer}`),
    (error: unknown) => end(`!${error instanceof Error ? error.message : String(error)}`),
  );
  return response.promise;
}

/** A write fails if the caller has left. */
const ignore = (): void => undefined;
