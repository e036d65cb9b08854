/** The schema of a problem document (`problems.ts`), with the further fields of all codes. */
import * as v from "valibot";
import { about, base64Mark, fields, integer, named } from "../bodies/schemas.ts";
import { problemCodes } from "./problems.ts";

/** A permission that a request needs, in the form of a rule (`NeedJson`). */
export const needSchema = named(
  "Need",
  fields({
    ns: about("The namespace", v.string()),
    on: about("The kind of resource, or `leases`, `namespace` or `everything`", v.string()),
    may: about("The verb, or for those three `own`, `use` or `root`", v.string()),
    name: about("One resource. Without `name`, `prefix`, `from` and `anyName`: all", v.optional(v.string())),
    prefix: about("All names with this prefix", v.optional(v.string())),
    from: about("The first name of a range", v.optional(v.string())),
    until: about("The first name after that range, if there is one", v.optional(v.string())),
    anyName: about("A rule for any name is enough", v.optional(v.boolean())),
  }),
);

export const problemSchema = named(
  "Problem",
  fields({
    type: about("`urn:synod:problem:` and the code", v.string()),
    title: about("The same for all problems with this code", v.string()),
    status: about("The HTTP status", integer),
    detail: about("Text for people, which can change", v.string()),
    code: about("What programs should look at", named("ProblemCode", v.picklist(problemCodes))),
    retryable: about("The same request can succeed later", v.boolean()),
    outcome: about("Whether a write took effect", v.optional(v.picklist(["not-applied", "applied", "unknown"]))),
    missing: about("`forbidden`: the permission that the API token lacks", v.optional(needSchema)),
    maxBytes: about("`body-too-large`: the limit of the API token, if that was exceeded", v.optional(integer)),
    modRevision: about("`precondition-failed`: that of the key, if it exists", v.optional(v.nullable(integer))),
    compactedRevision: about("`revision-compacted`: where the history begins", v.optional(integer)),
    expected: about("`out-of-order`: the next sequence number", v.optional(integer)),
    token: about("`lock-held`, `not-elected`: the holder's fencing token", v.optional(integer)),
    owner: about("`lock-held`: the holder's name", v.optional(v.nullable(v.string()))),
    removed: about(
      "`lock-lost` of a waiter with an idempotency key: true if its entry was removed, false if it may have expired",
      v.optional(v.boolean()),
    ),
    value: about("`not-elected`: the leader's value", v.optional(v.string())),
    encoding: base64Mark("value"),
    id: about(
      "`job-key-reused`, `run-key-reused`: the job or run that has the key. `schedule-overlap`: the one that has not ended",
      v.optional(v.string()),
    ),
    state: about("`run-conflict`: the state of the run", v.optional(v.string())),
    revision: about("The revision that was read or written", v.optional(integer)),
    succeeded: about("`result-forgotten`: whether the comparisons held", v.optional(v.boolean())),
    to: about("`prefix-moved`: the namespace that has the keys now", v.optional(v.string())),
    key: about(
      "`out-of-bounds`, `not-an-integer`, `counter-overflow`: the key of the counter that could not be changed",
      v.optional(v.string()),
    ),
    keyEncoding: base64Mark("key"),
    current: about("`out-of-bounds`, `counter-overflow`: the counter's unchanged value", v.optional(integer)),
    leap: about("`clock-unsynchronised`: 3, as in NTP", v.optional(integer)),
  }),
);

/** The fields that report one failed operation in a request with several independent operations. */
export const failureFields = { status: integer, problem: problemSchema };
