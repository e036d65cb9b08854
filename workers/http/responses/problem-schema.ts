/** The schema of a problem document (`problems.ts`), with the further fields of all codes. */
import * as v from "valibot";
import { about, base64Mark, fields, integer, named } from "../bodies/schemas.ts";
import { problemCodes } from "./problems.ts";

/** A permission that a request needs, in the form of a rule (`NeedJson`). */
export const needSchema = named(
  "Need",
  fields({
    ns: about("The namespace in which the permission is needed", v.string()),
    on: about(
      "The kind of resource, as in a rule of an API token, such as `keys` or `locks`. The field can also have the special values `leases`, `namespace` and `everything`, which the description of `may` explains",
      v.string(),
    ),
    may: about(
      "The action that must be allowed, such as `read` or `write`. There are three special values. `own` (on `leases`) means that the API token must own the lease in `name`. `use` (on `namespace`) means that the token needs at least one rule for the namespace. `root` (on `everything`) means that only the root token is allowed",
      v.string(),
    ),
    name: about(
      "The name of the one resource for which the permission is needed, such as a key. If `name`, `prefix`, `from` and `anyName` are all absent, the permission is needed for all resources of the kind in `on`",
      v.optional(v.string()),
    ),
    prefix: about("The permission is needed for all names that begin with this prefix", v.optional(v.string())),
    from: about("The permission is needed for a range of names, which begins with this name", v.optional(v.string())),
    until: about(
      "The end of the range that begins at `from`. This name itself is not in the range. The field is absent if the range has no end",
      v.optional(v.string()),
    ),
    anyName: about(
      "True if the API token needs the permission for at least one name, no matter which",
      v.optional(v.boolean()),
    ),
  }),
);

export const problemSchema = named(
  "Problem",
  fields({
    type: about("The error's `code` as a URI, such as `urn:synod:problem:lock-held`", v.string()),
    title: about("A short description of the error. All errors with the same `code` have the same title", v.string()),
    status: about("The HTTP status of the error", integer),
    detail: about(
      "An explanation of this particular error for people. Its wording can change between releases",
      v.string(),
    ),
    code: about(
      "The name of the error, such as `lock-held`. Programs should test this field",
      named("ProblemCode", v.picklist(problemCodes)),
    ),
    retryable: about("True if the same request can succeed when you retry it later", v.boolean()),
    outcome: about(
      "Whether the write took effect despite the error. `unknown` means that it may have taken effect, or may still do so",
      v.optional(v.picklist(["not-applied", "applied", "unknown"])),
    ),
    missing: about("For the error `forbidden`, the permission that the API token lacks", v.optional(needSchema)),
    mistyped: about(
      "For the error `invalid-body`, present if a field is unknown or has the wrong type. It is absent for a missing field or a wrong value",
      v.optional(v.literal(true)),
    ),
    maxBytes: about(
      "For the error `body-too-large`, the largest body that the API token may send, in bytes. The field is present only if the body exceeded this limit of the token",
      v.optional(integer),
    ),
    modRevision: about(
      "For the error `precondition-failed`, the revision that last changed the key or other resource. The field is absent or null if the resource does not exist",
      v.optional(v.nullable(integer)),
    ),
    handover: about(
      "For the error `catching-up`, present if new regions are still copying the decisions, which can take minutes",
      v.optional(v.literal(true)),
    ),
    compactedRevision: about(
      "For the error `revision-compacted`, the oldest revision that you can still read",
      v.optional(integer),
    ),
    expected: about(
      "For the error `out-of-order`, the number that Synod expects in the header `Synod-Sequence` of the next write with the same `Synod-Session`",
      v.optional(integer),
    ),
    token: about(
      "For the errors `lock-held` and `not-elected`, the fencing token of the current holder or leader",
      v.optional(integer),
    ),
    owner: about(
      "For the error `lock-held`, the name of the current holder. The field is null if the holder gave no name, or if your API token may not read the lock",
      v.optional(v.nullable(v.string())),
    ),
    kept: about(
      "With `lock-held` or `not-elected`: true if the client's entry stays in the wait list for a retry, as `Synod-Wait-Left` has asked",
      v.optional(v.boolean()),
    ),
    removed: about(
      "For the error `lock-lost`, why a waiting request lost its entry in the wait list. True means that a client deleted the entry. False means that the entry may have expired. The field is present only if the request had an `Idempotency-Key`",
      v.optional(v.boolean()),
    ),
    value: about(
      "For the error `not-elected`, the value that the current leader has published. The field is absent if your API token may not read the election. For the error `idempotency-key-reused` of a proposal, the chosen value",
      v.optional(v.string()),
    ),
    encoding: base64Mark("value"),
    id: about(
      "For the errors `job-key-reused` and `run-key-reused`, the id of the job or run that already has the key. For the error `schedule-overlap`, the id of the schedule's previous job or run, which has not ended yet",
      v.optional(v.string()),
    ),
    state: about("For the error `run-conflict`, the current state of the workflow's run", v.optional(v.string())),
    revision: about(
      "For the error `result-forgotten`, the revision of the transaction. For an error such as `instance-not-found`, the revision at which Synod looked for the resource",
      v.optional(integer),
    ),
    succeeded: about(
      "For the error `result-forgotten`, true if the transaction executed its `then` operations, and false if it executed its `else` operations",
      v.optional(v.boolean()),
    ),
    to: about("For the error `prefix-moved`, the namespace to which the keys have moved", v.optional(v.string())),
    key: about(
      "For the errors `out-of-bounds`, `not-an-integer` and `counter-overflow`, the key of the counter that could not be changed",
      v.optional(v.string()),
    ),
    keyEncoding: base64Mark("key"),
    current: about(
      "For the errors `out-of-bounds` and `counter-overflow`, the current value of the counter, which the request has not changed",
      v.optional(integer),
    ),
    leap: about(
      "For the error `clock-unsynchronised`, this field is always 3. That is the leap indicator with which an NTP server says that its clock is not synchronised",
      v.optional(integer),
    ),
  }),
);

/** The fields that report one failed operation in a request with several independent operations. */
export const failureFields = { status: integer, problem: problemSchema };
