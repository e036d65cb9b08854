import { isCrossOrigin, pageOrigin } from "../transport/runtime.ts";

/**
 * A browser reports a refused origin like a lost network or a server that is down. An earlier success does not exclude
 * a refusal, because every page may read the time.
 * @returns a sentence for the error of a web page that calls another origin. Otherwise it is empty.
 */
export function originAdvice(url: string): string {
  const origin = pageOrigin();
  if (!origin?.startsWith("http") || !isCrossOrigin(url)) return "";
  return `. The browser hides the cause: this device may be offline, Synod may be down, or Synod may lack the setting SYNOD_ORIGINS=${origin}`;
}
