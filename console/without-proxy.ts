/**
 * Replaces `src/client/errors/forward-proxy.ts` in the console's bundle, which has a limit of size. A browser tells a page
 * nothing about its proxy, so the real functions would return the same.
 */
import type * as real from "../src/client/errors/forward-proxy.ts";

export const tunnelFailureIn: typeof real.tunnelFailureIn = () => null;
export const proxyHint: typeof real.proxyHint = () => "";
export const pageHint: typeof real.pageHint = () => "";
