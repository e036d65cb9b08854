/**
 * Finds out in which data centre this object runs, from Cloudflare's trace page. Cloudflare may ignore a location hint,
 * and two acceptors in one data centre can fail together. A local runtime has no trace page.
 */
import { limits } from "../../../src/support/limits.ts";

const dataCentres = new Map<string, string>();

/**
 * @param timeoutMs null for a caller that must set no timer.
 * @returns the data centre's code, "local", or "unknown" if the page does not answer.
 */
export async function dataCentre(
  traceUrl: string | undefined,
  timeoutMs: number | null = limits.log.statusMs / 2,
): Promise<string> {
  if (traceUrl === undefined || traceUrl === "") return "local";
  const known = dataCentres.get(traceUrl);
  if (known !== undefined) return known;
  try {
    const response = await fetch(traceUrl, { signal: timeoutMs === null ? null : AbortSignal.timeout(timeoutMs) });
    const colo = /^colo=([A-Z]{3})$/m.exec(await response.text())?.[1];
    if (colo === undefined) return "unknown";
    dataCentres.set(traceUrl, colo);
    return colo;
  } catch {
    return "unknown";
  }
}
