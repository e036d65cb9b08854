/**
 * A browser reports a refused origin like a server that is down. An earlier success does not exclude a refusal, because
 * every page may read the time.
 * @returns a sentence for the error of a web page that calls another origin. Otherwise it is empty.
 */
export function originAdvice(url: string): string {
  const { origin } = globalThis as { readonly origin?: unknown };
  if (typeof origin !== "string" || !origin.startsWith("http") || origin === new URL(url).origin) return "";
  return `. Synod must allow this page with SYNOD_ORIGINS=${origin}`;
}
