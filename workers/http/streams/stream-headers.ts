/**
 * The headers of every response whose parts must reach the client as they are written. A proxy that compresses a response
 * holds small parts back. Cloudflare compresses JSON unless it sees `no-transform`, and `wrangler dev` does so unless the
 * response names its encoding.
 */
export const streamHeaders = {
  "cache-control": "no-store, no-transform",
  "content-encoding": "identity",
  // Without this header, nginx and similar proxies hold the parts back until their buffers are full.
  "x-accel-buffering": "no",
} as const;
