/** The field `push` in the settings of a queue: validates it, and makes sure that a new URL answers. */
import * as v from "valibot";
import { hidden } from "../../../../src/support/hidden-values.ts";
import { limits } from "../../../../src/support/limits.ts";
import { isReservedHeader } from "../../../../src/services/checks/check-target.ts";
import type { Push } from "../../../../src/store/jobs/storage/record.ts";
import type { RequestContext } from "../../../context.ts";
import { invalid, wholeSchema } from "../../../http/bodies/fields.ts";
import { about, fields, integer, named, seconds, type Json } from "../../../http/bodies/schemas.ts";
import { allowedIn } from "../../services/checkers.ts";
import { probe, pushFault } from "../push.ts";
import { keyIn } from "../push-signature.ts";
import { queueNamed } from "../queues.ts";
import { recordSchema } from "./requests.ts";

const headerName = v.pipe(
  v.string(),
  v.regex(/^[\w!#$%&'*+.^`|~-]+$/, "is not the name of a header"),
  v.check((name) => !isReservedHeader(name), "this header is set by Synod or the platform"),
);
const headerValue = v.pipe(v.string(), v.regex(/^[\u0020-\u007e]*$/, "a header's value is one line of ASCII"));

// The messages are fixed, because the default ones quote the value.
const { pushSecrets, pushKeyBytesMin, pushKeyBytesMax } = limits.jobs;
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
    timeout: about(
      `The time in seconds that the URL has to respond, up to ${limits.jobs.pushSecondsMax}. By default ` +
        `\`${limits.jobs.pushSeconds}\``,
      v.optional(wholeSchema(1, limits.jobs.pushSecondsMax)),
    ),
  }),
);

/**
 * @param unnamed what becomes of the stored headers, secrets and timeout if the request does not name them.
 * @throws {Problem} if the URL must not be called, or is new and does not answer.
 */
export async function pushIn(
  context: RequestContext,
  queue: string,
  sent: v.InferOutput<typeof pushSchema>,
  unnamed: "keep" | "replace",
): Promise<Push> {
  if (sent.url.endsWith(`?${hidden}`))
    throw invalid("push.url", `has ${hidden} in place of its query: read it with an API token that has jobs:push`);
  const { push: stored } = (await queueNamed(context, { type: "linearizable" }, queue)).settings;
  // Stored headers may be secrets, so they are kept only if the URL stays the same.
  const secrets = new Map(Object.entries(stored?.url === sent.url ? stored.headers : {}));
  const keepsAll = unnamed === "keep" && sent.headers === undefined;
  const given = new Set(Object.keys(sent.headers ?? {}).map((name) => name.toLowerCase()));
  const names = (sent.headerNames ?? (keepsAll ? [...secrets.keys()] : [])).filter(
    (name) => !given.has(name.toLowerCase()),
  );
  const kept = names.map((name): [string, string] => {
    const found = [...secrets].find(([one]) => one.toLowerCase() === name.toLowerCase());
    if (found !== undefined) return found;
    throw invalid(
      "push.headerNames",
      `the queue has no header ${JSON.stringify(name.slice(0, 60))} for this URL: send it under headers`,
    );
  });
  const usualMs = (unnamed === "keep" ? stored?.timeoutMs : undefined) ?? limits.jobs.pushSeconds * 1000;
  const timeoutMs = sent.timeout === undefined ? usualMs : sent.timeout * 1000;
  const headers = { ...Object.fromEntries(kept), ...sent.headers };
  const signing = secretsIn(sent, stored, unnamed);
  const push = { url: sent.url, headers, timeoutMs, ...(signing.length > 0 && { secrets: signing }) };
  const fault = pushFault(push, allowedIn(context.config));
  if (fault !== null) throw invalid("push", fault);
  // An unchanged URL is not probed, so that a queue's settings can be changed while its URL is down.
  if (stored?.url === push.url) return push;
  const silence = await probe(push);
  if (silence !== null) throw invalid("push.url", `${new URL(push.url).host} is unreachable: ${silence}`);
  return push;
}

/** J47: the secrets that sign the pushes after this request. */
function secretsIn(
  { url, secret, secrets = 0 }: v.InferOutput<typeof pushSchema>,
  stored: Push | null,
  unnamed: "keep" | "replace",
): readonly string[] {
  if (secret === undefined) {
    const kept = stored?.url === url ? (stored.secrets ?? []) : [];
    if (secrets > 0 && kept.length === 0)
      throw invalid("push.secrets", "the queue has no secret for this URL: send it as push.secret");
    return secrets > 0 || unnamed === "keep" ? kept : [];
  }
  const given = [secret ?? []].flat().map((one) => one.trim());
  if (given.length > pushSecrets) throw invalid("push.secret", `must be at most ${pushSecrets} secrets`);
  if (given.every((one) => keyIn(one) !== null)) return given;
  const form = `whsec_ and ${pushKeyBytesMin} to ${pushKeyBytesMax} bytes in base64`;
  throw invalid("push.secret", `must be ${form}. This prints one: echo whsec_$(openssl rand -base64 32)`);
}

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
  secrets: about(
    "The number of secrets with which Synod signs each request. Absent if Synod does not sign the requests",
    v.optional(integer),
  ),
});

/** The push settings for a response. They show no secret, and no value of a header, which is often a secret. */
export const pushToJson = ({ url, headers, timeoutMs, secrets }: Push): Json<typeof pushResponseSchema> => ({
  url,
  headerNames: Object.keys(headers),
  timeout: timeoutMs / 1000,
  ...(secrets !== undefined && { secrets: secrets.length }),
});
