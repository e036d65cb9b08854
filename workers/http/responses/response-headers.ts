/** The response headers that routes declare, with their meanings. */

export const responseHeaders = {
  ETag: "For a key, the revision of its last change, in quotes. For a service or a decision, a weak entity tag",
  "Synod-Revision": "The revision that was read or written",
  "Synod-Region": "The region of the replica that served the request",
  "Synod-Consistency": "The consistency level of the read",
  "Synod-Age": "The age of the state that was read, in ms, or `unknown`",
  "Synod-Lease": "The key's lease, if it has one",
  "Synod-Stack-Limit":
    "How many characters Synod keeps of the stack trace (`failed.stack`) in a worker's report of a failure",
  "Synod-Index":
    "The last revision that could have changed the result of a service's lookup. Send it as `index` to wait for a change",
  "Synod-Stale":
    "`true` if a service's lookup with `consistency=local` used data that is older than 30 s, or of unknown age",
  "Synod-Cache": "`hit` if the decision came from the gateway's cache, and otherwise `miss`",
} as const;

export type ResponseHeader = keyof typeof responseHeaders;
