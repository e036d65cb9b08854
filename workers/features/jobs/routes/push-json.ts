/** The field `push` of a queue as JSON. Apps that import only `jobs` contain this file, so it calls no replica. */
import * as v from "valibot";
import { limits } from "../../../../src/support/limits.ts";
import { isReservedHeader } from "../../../../src/services/checks/check-target.ts";
import type { Push } from "../../../../src/store/jobs/storage/record.ts";
import { secondsSchema, wholeSchema } from "../../../http/bodies/fields.ts";
import { about, fields, integer, named, seconds, type Json } from "../../../http/bodies/schemas.ts";
import { recordSchema } from "./requests.ts";

const headerName = v.pipe(
  v.string(),
  v.regex(/^[\w!#$%&'*+.^`|~-]+$/, "is not the name of a header"),
  v.check((name) => !isReservedHeader(name), "this header is set by Synod or the platform"),
);
const headerValue = v.pipe(v.string(), v.regex(/^[\u0020-\u007e]*$/, "a header's value is one line of ASCII"));

// The messages are fixed, because the default ones quote the value.
const secretSchema = v.union(
  [v.string(), v.array(v.string("must be a string"))],
  "must be a string or a list of strings",
);

export const pushSchema = named(
  "Push",
  v.strictObject({
    url: about("The URL that receives each job in a POST request", v.string()),
    headers: about("Headers that Synod adds to each request", v.optional(recordSchema(headerName, headerValue))),
    headerNames: about(
      "When you read a queue, Synod hides the values of `headers`, and returns only their names in this list. " +
        "Include the list when you write the settings, and Synod keeps those headers. If you change the URL, Synod " +
        "keeps no stored header, so send `headers` instead",
      v.optional(v.array(v.string())),
    ),
    secret: about(
      "The secret with which Synod signs each request, in the format of Standard Webhooks. A secret is `whsec_` " +
        "followed by 24 to 64 random bytes in base64. With a list of secrets, each request has one signature for " +
        "each secret. With null, Synod stops signing",
      v.optional(v.nullable(secretSchema)),
    ),
    secrets: about(
      "The number of stored secrets. Reading the queue returns this number instead of `secret`. Include the number " +
        "when you write the settings, and Synod keeps the stored secrets. A new URL does not keep them, so then send `secret`",
      v.optional(wholeSchema(0)),
    ),
    strict: about(
      "If true, only a response with the header `Synod-Outcome` can end a job. `serve` sets that header. " +
        "After any other response, such as a proxy's page, the queue backs off. By default, the queue becomes strict " +
        "when Synod sees that header from the URL. Pass `false` if the URL also responds without `serve`",
      v.optional(v.boolean()),
    ),
    timeout: about(
      `The time in seconds that the URL has to respond, up to ${limits.jobs.pushSecondsMax}. By default ` +
        `\`${limits.jobs.pushSeconds}\`. On Cloudflare, keep it at 120 or less, because a longer request can end with 524`,
      v.optional(secondsSchema(1, limits.jobs.pushSecondsMax)),
    ),
  }),
);

export const pushResponseSchema = fields({
  url: about(
    "The URL that receives each job in a POST request. Its query string is hidden from an API token without `jobs:push`",
    v.string(),
  ),
  headerNames: about(
    "The names of the headers that Synod adds to each request. Synod never shows their values",
    v.array(v.string()),
  ),
  timeout: about("The time in seconds that the URL has to respond", seconds),
  strict: about(
    "True if only a response with the header `Synod-Outcome` can end a job. Absent until you set it, or Synod sees " +
      "that header from the URL",
    v.optional(v.boolean()),
  ),
  secrets: about(
    "The number of secrets with which Synod signs each request. Absent if Synod does not sign the requests",
    v.optional(integer),
  ),
});

/** The push settings for a response. They show no secret, and no value of a header, which is often a secret. */
export const pushToJson = ({ url, headers, timeoutMs, secrets, strict }: Push): Json<typeof pushResponseSchema> => ({
  url,
  headerNames: Object.keys(headers),
  timeout: timeoutMs / 1000,
  ...(strict !== undefined && { strict }),
  ...(secrets !== undefined && { secrets: secrets.length }),
});
