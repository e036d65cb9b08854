/** Results of active (HTTP and TCP) health checks: the status and output of one run. Pure. */
import { limits } from "../../support/limits.ts";
import { isReservedHeader, unreachable, type Allowed } from "./check-target.ts";
import { sameZoneFault } from "./same-zone.ts";
import type { CheckDefinition, CheckState, CheckStatus } from "../model.ts";

export type ActiveCheck = Extract<CheckDefinition, { readonly kind: "http" | "tcp" }>;

export const isActive = (definition: CheckDefinition): definition is ActiveCheck =>
  definition.kind === "http" || definition.kind === "tcp";

/** The first words of every output: what the check did. */
function requestOf(definition: ActiveCheck): string {
  if (definition.kind === "tcp") return `TCP connect ${definition.host}:${definition.port}`;
  const unsent = Object.keys(definition.headers).filter(isReservedHeader);
  const without = unsent.length === 0 ? "" : ` (without ${unsent.join(", ")}: the platform sets such headers)`;
  return `HTTP ${definition.method} ${definition.url}${without}`;
}

/** Builds a result. The output is cut to the stored size, without a broken character at its end. */
const resultOf = (definition: ActiveCheck, status: CheckStatus, text: string): CheckState => ({
  status,
  output: `${requestOf(definition)}: ${text}`.slice(0, limits.services.checkOutputCharacters).toWellFormed(),
});

/** 2xx is passing and 429 is warning. Everything else is critical, also a redirection that is not followed. */
export function httpResult(definition: ActiveCheck, code: number, statusText: string, body: string): CheckState {
  const refusal = sameZoneFault(code, body);
  if (refusal !== null) return uncalledResult(definition, refusal);
  const status = code >= 200 && code < 300 ? "passing" : code === 429 ? "warning" : "critical";
  const words = statusText === "" ? String(code) : `${code} ${statusText}`;
  return resultOf(definition, status, `${words} Output: ${body}`);
}

export const tcpResult = (definition: ActiveCheck): CheckState => resultOf(definition, "passing", "Success");

export const timeoutResult = (definition: ActiveCheck): CheckState =>
  errorResult(definition, `no answer within ${definition.timeoutMs} ms`);

export const isTimeout = (definition: CheckDefinition, { output }: CheckState): boolean =>
  isActive(definition) && output === timeoutResult(definition).output;

/** The result of a run that threw. Null if a limit of the platform was the cause, which says nothing about the target (S7). */
export function thrownResult(definition: ActiveCheck, why: string): CheckState | null {
  if (/^(Too many (subrequests|API requests)|Subrequest depth limit)/i.test(why)) return null;
  // The runtime's words for a closed port, such as "Network connection lost", suggest a fault of the network.
  const certificate = definition.kind === "http" && /^https:/i.test(definition.url) ? " with a valid certificate" : "";
  const advice = `Check that the service listens at this address and port${certificate}, and that Synod can reach it`;
  return errorResult(definition, `no response (${why.replace(/\.$/, "")}). ${advice}`);
}

/** @param why the error text of the runtime. */
export const errorResult = (definition: ActiveCheck, why: string): CheckState => resultOf(definition, "critical", why);

/** The result of a run whose request was not sent to its target. */
export const uncalledResult = (definition: ActiveCheck, why: string): CheckState =>
  errorResult(definition, `not called: ${why}`);

/** S7: whether the target has failed. A check that sent no request is critical, but never removes its instance. */
export const isFailure = (definition: ActiveCheck, { status, output }: CheckState): boolean =>
  status === "critical" && !output.startsWith(uncalledResult(definition, "").output);

/** The state of a check whose target this deployment does not call. Null if it calls the target. */
export function uncalledState(definition: CheckDefinition, allowed: Allowed): CheckState | null {
  const why = isActive(definition) ? unreachable(definition, allowed) : null;
  if (why === null || !isActive(definition)) return null;
  return uncalledResult(definition, `${why}. Instead, let the service report its health to a ttl check`);
}
