/** Next.js replaces the global `fetch` by one that caches responses, and that acts on the page which is being rendered. */

/**
 * Keeps a response out of Next.js's cache. Every other `fetch` ignores this option. The standard `cache: "no-store"`
 * would throw in Workers with a compatibility date before 2024-11-11.
 */
export const uncached = (): object => ({ next: { revalidate: 0 } });

/**
 * Whether the global `fetch` is that of Next.js. It acts only on the page that calls it, and a shared request would
 * carry the calls of several pages. So calls then share no request.
 */
export const hasNextFetch = (): boolean => "__nextPatched" in Object(globalThis.fetch);

/**
 * When Next.js renders a page in advance, its `fetch` throws to say that the page needs live data. The library must
 * rethrow that very object, and not report a network error.
 */
export function isNextInterruption(error: unknown): boolean {
  const { digest, code } = Object(error) as Readonly<Record<string, unknown>>;
  return typeof digest === "string" || code === "NEXT_STATIC_GEN_BAILOUT";
}
