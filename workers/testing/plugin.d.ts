/** The part of Cloudflare's plugin for Vitest that `vitest.ts` uses. */
declare module "cloudflare:test" {
  export function abortAllDurableObjects(): Promise<void>;
}
