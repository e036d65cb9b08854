/** What the requests for queues, workflows and schedules share: names in paths, fields of bodies, and pages. Pure. */
import * as v from "valibot";
import type { Revision } from "../../../../src/support/brand.ts";
import { byteString, bytesOf, textOf, utf8, utf8Length } from "../../../../src/support/bytes.ts";
import { limits } from "../../../../src/support/limits.ts";
import { isQueueName } from "../../../../src/store/jobs/storage/keys.ts";
import { cursorParameter, encodeCursor } from "../../../http/routing/cursors.ts";
import type { RequestParts } from "../../../http/identity.ts";
import { wholeSchema } from "../../../http/bodies/fields.ts";
import { about } from "../../../http/bodies/schemas.ts";
import { choiceParameter, wholeParameter } from "../../../http/routing/parameters.ts";
import { Problem } from "../../../http/responses/problems.ts";
import type { Query } from "../../../http/routing/query.ts";
import type { Segment } from "../../../http/routing/segments.ts";
import type { PageWanted } from "../visible-pages.ts";

const nameRule =
  `1 to ${limits.jobs.queueNameCharacters} letters, digits, dots, underscores and hyphens, ` +
  "and begins with a letter or a digit";

/** @param what for example "a queue". */
export const nameSegment = (what: string): Segment<string> => ({
  about: `The name of ${what}. It has ${nameRule}`,
  read(name) {
    if (isQueueName(name)) return name;
    throw new Problem("invalid-name", `${what}'s name has ${nameRule}`);
  },
});

/** A path segment that names a queue, a workflow or a schedule. The route's permission is checked for that name. */
export const resourceSegment = (what: string): Segment<string> => ({ ...nameSegment(what), resource: (name) => name });

/** Decodes the id of a job or run in a path. The colon is its only character that clients escape. */
export const idIn = (segment: string): string => segment.replace(/%3A/i, ":");

export const nameSchema = v.pipe(v.string(), v.check<string, string>(isQueueName, `a name has ${nameRule}`));

export const shortText = (what: string, bytes: number): v.GenericSchema<string> =>
  v.pipe(
    v.string(),
    v.minLength(1),
    v.check((text) => text.isWellFormed() && utf8Length(text) <= bytes, `${what} has 1 to ${bytes} bytes`),
  );

export const keySchema = about(
  "A name that prevents duplicates, such as `invoice-7`. Two jobs of one queue cannot have the same key at " +
    "the same time, and neither can two runs of one workflow. The key of a done job or run stays taken for at " +
    "least a day, and for at most 7 days",
  v.optional(shortText("a key", limits.jobs.jobKeyBytes)),
);
export const attemptsSchema = about(
  "The number of failed attempts after which the job is dead, and is not tried again. By default the queue's " +
    "setting `attempts`",
  v.optional(wholeSchema(1, limits.jobs.jobAttemptsMax)),
);

/** The fields that decide in which order ready jobs are claimed. */
export const orderSchemas = {
  group: about(
    "A name for a set of jobs, such as the jobs of one customer. The groups of a queue take turns to start a " +
      "job, so a group with many jobs does not hold up the others",
    v.optional(shortText("a group", limits.jobs.jobGroupBytes)),
  ),
  priority: about(
    `Jobs with a higher priority start first. The range is 0 to ${limits.jobs.jobPriorityMax}`,
    v.optional(
      wholeSchema(0, limits.jobs.jobPriorityMax, undefined, ", and the highest starts first"),
      limits.jobs.jobPriority,
    ),
  ),
};

/** An object with client-chosen keys. Valibot's `record` alone accepts arrays, and silently drops reserved keys. */
export const recordSchema = <Value>(
  name: v.GenericSchema<string>,
  value: v.GenericSchema<unknown, Value>,
): v.GenericSchema<unknown, Record<string, Value>> =>
  v.pipe(
    v.custom<Record<string, unknown>>(
      (sent) => typeof sent === "object" && sent !== null && !Array.isArray(sent),
      "must be an object",
    ),
    v.check(
      (sent) => !["__proto__", "constructor", "prototype"].some((one) => Object.hasOwn(sent, one)),
      "the names __proto__, constructor and prototype are reserved",
    ),
    v.record(name, value),
  );

export const requestPartsOf = (method: string, path: string, body: Uint8Array = new Uint8Array(0)): RequestParts => ({
  method,
  path,
  condition: "always",
  body,
});

const limitParameter = wholeParameter(
  "limit",
  "The maximum number of entries in one page. By default 100",
  1,
  limits.requests.pageKeys,
);

export const pageParameters = [limitParameter, cursorParameter];

export const orderParameter = choiceParameter(
  "order",
  "The order of the list. With `newest`, the newest entry comes first. By default `oldest`",
  ["oldest", "newest"],
);

/** The order of a list of jobs or runs. */
export const orderIn = (query: Query): { readonly newest?: true } =>
  query.get(orderParameter) === "newest" ? { newest: true } : {};

export function pageIn(query: Query): PageWanted {
  const cursor = query.get(cursorParameter);
  const after = cursor === null ? null : textOf(bytesOf(cursor.after));
  return { after, limit: query.get(limitParameter) ?? limits.requests.defaultPageKeys };
}

export const cursorOf = (revision: Revision, next: string | null): string | null =>
  next === null ? null : encodeCursor({ revision, after: byteString(utf8(next)) });
