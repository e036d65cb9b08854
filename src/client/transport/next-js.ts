/** Next.js replaces the global `fetch` by one that caches responses, and that acts on the page which is being rendered. */

/**
 * Keeps a response out of Next.js's cache. Every other `fetch` ignores this option. The standard `cache: "no-store"`
 * would throw in Workers with a compatibility date before 2024-11-11.
 */
export const uncached = (): object => ({ next: { revalidate: 0 } });

/** Whether the global `fetch` is that of Next.js. It must see the call of each page, so calls share no request. */
export const hasNextFetch = (): boolean => "__nextPatched" in Object(globalThis.fetch);

/** Whether Next.js has thrown this to stop rendering a page in advance. It must get the same object back. */
export function isNextInterruption(error: unknown): boolean {
  const { digest, code } = Object(error) as Readonly<Record<string, unknown>>;
  return typeof digest === "string" || code === "NEXT_STATIC_GEN_BAILOUT";
}
