/**
 * Runs one HTTP or TCP health check: one request or one connection, within the check's timeout. Reads only the part of
 * the response that is stored. Never throws: errors of the target become the result of the check.
 */
import { connect } from "cloudflare:sockets";
import { limits } from "../../../src/support/limits.ts";
import {
  errorResult,
  httpResult,
  isFailure,
  tcpResult,
  thrownResult,
  timeoutResult,
  uncalledResult,
  uncalledState,
  type ActiveCheck,
} from "../../../src/services/checks/check-results.ts";
import { isReservedHeader, targetFault, type Allowed } from "../../../src/services/checks/check-target.ts";
import { hasFlag } from "../../config.ts";
import { redirected } from "./check-redirects.ts";
import type { RunControl } from "./check-attempts.ts";
import type { CheckState } from "../../../src/services/model.ts";

/** @returns null if the run was cancelled, or has met a limit of the platform. */
export async function runCheck(check: ActiveCheck, control: RunControl): Promise<CheckState | null> {
  // The allowed targets may have changed since the check was registered.
  const refused = refusalOf(check, control.allowed);
  if (refused !== null) return refused;
  const state = await runInTime(check, control);
  // The request may have gone to another port, so its failure says nothing about the target (S7).
  const mayLosePort =
    check.kind === "http" && hasFlag("allow_custom_ports") === false && new URL(check.url).port !== "";
  return mayLosePort && state !== null && isFailure(check, state) ? uncalledResult(check, lostPort) : state;
}

const lostPort =
  'Cloudflare ignores the port of the URL. Add "allow_custom_ports" to the compatibility_flags of the Worker that runs Synod';

async function runInTime(check: ActiveCheck, control: RunControl): Promise<CheckState | null> {
  // The timer of `AbortSignal.timeout` would outlast the run, and the runtime allows an object only 10,000 timers.
  const timeout = new AbortController();
  const cancelTimeout = control.after(check.timeoutMs, () => timeout.abort());
  const signal = AbortSignal.any([timeout.signal, control.signal]);
  try {
    return check.kind === "http" ? await follow(check, control, signal) : await open(check, signal);
  } catch (error) {
    if (control.signal.aborted) return null;
    return signal.aborted
      ? timeoutResult(check)
      : thrownResult(check, error instanceof Error ? error.message : String(error));
  } finally {
    cancelTimeout();
  }
}

/** The result of a check that must not run, or null if the check may run. */
function refusalOf(check: ActiveCheck, allowed: Allowed): CheckState | null {
  const fault = targetFault(check);
  return fault === null ? uncalledState(check, allowed) : uncalledResult(check, fault);
}

type HttpCheck = Extract<ActiveCheck, { kind: "http" }>;

/** Sends the request and follows redirections. Each new target must be allowed, like the check's own. */
async function follow(check: HttpCheck, control: RunControl, signal: AbortSignal): Promise<CheckState | null> {
  let requested = check;
  for (let redirects = 0; ; redirects += 1) {
    const request = requestOf(requested, signal);
    if (typeof request === "string") return uncalledResult(check, request);
    const response = await fetch(request);
    const next = check.followsRedirects === true ? redirected(requested, response) : null;
    if (next === null) return httpResult(requested, response.status, response.statusText, await beginningOf(response));
    response.body?.cancel().catch(() => undefined);
    const refused = refusalOf(next, control.allowed);
    if (refused !== null) return refused;
    if (redirects === limits.services.checkRedirects) return errorResult(next, `more than ${redirects} redirections`);
    if (!control.mayRequest()) return null;
    requested = next;
  }
}

/** @returns the reason if the runtime refuses to build the request, which is no failure of the target (S7). */
function requestOf({ url, method, body, ...check }: HttpCheck, signal: AbortSignal): Request | string {
  const sent = body === "" ? {} : { body };
  // Without this flag, the runtime throws at the option.
  const uncached = hasFlag("cache_option_enabled") === false ? {} : ({ cache: "no-store" } as const);
  try {
    const headers = new Headers({ "user-agent": "synod-check", accept: "text/plain, text/*, */*" });
    for (const [name, value] of Object.entries(check.headers)) if (!isReservedHeader(name)) headers.set(name, value);
    return new Request(url, { method, headers, ...sent, ...uncached, redirect: "manual", signal });
  } catch (error) {
    return String(error);
  }
}

/** Reads the start of the body. Cancels the rest, because an open body would occupy one of few connections. */
async function beginningOf({ body }: Response): Promise<string> {
  if (body === null) return "";
  const reader = (body as ReadableStream<Uint8Array>).getReader();
  const decoder = new TextDecoder();
  let text = "";
  try {
    for (let bytes = 0; bytes < limits.services.checkReadBytes;) {
      const { done, value } = await reader.read();
      if (done) break;
      bytes += value.length;
      text += decoder.decode(value.subarray(0, limits.services.checkReadBytes), { stream: true });
    }
  } finally {
    reader.cancel().catch(() => undefined);
  }
  return text;
}

async function open(check: Extract<ActiveCheck, { kind: "tcp" }>, signal: AbortSignal): Promise<CheckState> {
  const { host, port } = check;
  const socket = connect({ hostname: host, port });
  socket.closed.catch(() => undefined);
  const late = new Promise<never>((_, reject) => {
    signal.addEventListener("abort", () => reject(new Error("too late")), { once: true });
  });
  try {
    await Promise.race([socket.opened, late]);
    return tcpResult(check);
  } finally {
    socket.close().catch(() => undefined);
  }
}
