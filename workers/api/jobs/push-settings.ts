/** The field `push` in the settings of a queue: validates it, and makes sure that a new URL answers. */
import * as v from "valibot";
import { limits } from "../../../src/support/limits.ts";
import { isReservedHeader } from "../../../src/registry/checks/check-target.ts";
import { settingsKey } from "../../../src/store/jobs/keys.ts";
import { readSettings } from "../../../src/store/jobs/record.ts";
import type { Push } from "../../../src/store/jobs/record.ts";
import type { RequestContext } from "../../context.ts";
import { invalid, wholeSchema } from "../../http/bodies/fields.ts";
import { about, fields, named, seconds } from "../../http/bodies/schemas.ts";
import type { Json } from "../../http/bodies/schemas.ts";
import { allowedIn } from "../../operations/registry/checkers.ts";
import { probe, pushFault } from "../../operations/jobs/push.ts";
import { read } from "../../replica-client/reads.ts";
import { recordSchema } from "./requests.ts";

const headerName = v.pipe(
  v.string(),
  v.regex(/^[\w!#$%&'*+.^`|~-]+$/, "is not the name of a header"),
  v.check((name) => !isReservedHeader(name), "this header is set by Synod or the platform"),
);
const headerValue = v.pipe(v.string(), v.regex(/^[\u0020-\u007e]*$/, "a header's value is one line of ASCII"));

export const pushSchema = named(
  "Push",
  v.strictObject({
    url: about("Gets each job as a POST", v.string()),
    headers: v.optional(recordSchema(headerName, headerValue), {}),
    timeout: about("In seconds", v.optional(wholeSchema(1, limits.pushSecondsMax), limits.pushSeconds)),
  }),
);

/** @throws {Problem} if the URL must not be called, or is new and does not answer. */
export async function pushIn(
  context: RequestContext,
  queue: string,
  { url, headers, timeout }: v.InferOutput<typeof pushSchema>,
): Promise<Push> {
  const push = { url, headers, timeoutMs: timeout * 1000 };
  const fault = pushFault(push, allowedIn(context.config));
  if (fault !== null) throw invalid("push", fault);
  const { result } = await read(context, { type: "linearizable" }, { type: "get", key: settingsKey(queue) }, "entry");
  // A queue can be paused while its URL is down.
  if (result.entry !== null && readSettings(result.entry.value).push?.url === url) return push;
  const silence = await probe(push);
  if (silence !== null) throw invalid("push.url", `${new URL(url).host} is unreachable: ${silence}`);
  return push;
}

export const pushResponseSchema = fields({ url: v.string(), headerNames: v.array(v.string()), timeout: seconds });

/** The values of headers are often secrets, and are not shown. */
export const pushToJson = ({ url, headers, timeoutMs }: Push): Json<typeof pushResponseSchema> => ({
  url,
  headerNames: Object.keys(headers),
  timeout: timeoutMs / 1000,
});
