/** The response headers that routes declare, with their meanings. */

export const responseHeaders = {
  ETag: "The mod revision of a key in quotes, or a weak tag of a service or a decision",
  "Synod-Revision": "The revision that was read or written",
  "Synod-Region": "The region of the replica that served the request",
  "Synod-Consistency": "The consistency level of the read",
  "Synod-Age": "The age of the state that was read, in ms, or `unknown`",
  "Synod-Lease": "The key's lease, if it has one",
  "Synod-Stack-Limit": "The characters of `failed.stack` that are kept. Servers without this header refuse that field",
  "Synod-Index": "The revision that last changed what the lookup depends on",
  "Synod-Stale": "`true` if the age of a local lookup is unknown or above 30 s",
  "Synod-Cache": "`hit` if the gateway knew the decision, else `miss`",
} as const;

export type ResponseHeader = keyof typeof responseHeaders;
