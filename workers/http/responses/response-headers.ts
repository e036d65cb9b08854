/** The response headers that routes declare, with their meanings. */

export const responseHeaders = {
  ETag: "Identifies the current version of the resource, for use in `If-Match` or `If-None-Match`. For a key, the tag is the revision of the key's last change, in quotes. The tag of a service or a decision begins with `W/`, and works only in `If-None-Match`",
  "Synod-Revision": "The revision at which Synod read the data or applied the write",
  "Synod-Region": "The region of the replica that served the request",
  "Synod-Consistency": "The consistency level of the read, which is `linearizable`, `session` or `local`",
  "Synod-Age":
    "How far out of date the data of a read can be, in milliseconds. For example, `200` means that the read has seen every write that Synod acknowledged more than 200 ms earlier. The value is `unknown` if the replica has not checked its data with the other regions since it started",
  "Synod-Time": "The clock of Synod's Worker when it responded, in milliseconds since 1970",
  "Synod-Lease": "The id of the lease to which the key is attached. The header is absent if the key has no lease",
  "Synod-Expires":
    "When the key expires, in milliseconds since 1970. The header is absent if the key has neither `ttl` nor `expires`",
  "Synod-Index":
    "In a lookup of a service, the last revision that could have changed the result. To wait for the next change, repeat the lookup with this number in the parameter `index`",
  "Synod-Stale":
    "The value `true` warns that a lookup of a service with `consistency=local` may be out of date. The replica's data was more than 30 s old, or its age was unknown",
  "Synod-Cache":
    "In a read of a decision, the value is `hit` if the gateway had the decision in its cache, and `miss` otherwise",
} as const;

export type ResponseHeader = keyof typeof responseHeaders;
