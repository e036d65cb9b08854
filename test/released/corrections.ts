/**
 * Answers of released versions that were wrong, and what the current code answers instead. Everything else that a released
 * version answered must stay. The test `test/processes/released-api.test.ts` prints a ready entry for each difference.
 *
 * One entry for each request:
 *
 *   {
 *     request: "locks: release again",            // as the test names it: the group, a colon, the request
 *     now: { status: 404, "body.code": "lock-not-found", "body.released": gone },
 *     reason: "releasing a lock twice looked like a success",
 *   },
 *
 * `now` names each place that changes and the value it has now. Places are `status`, `headers.<name>`, `body` and members
 * below it, joined by dots (`body.results.0.status`). `gone`, imported from `./correct.ts`, stands for a member that is no
 * longer answered. A text that begins with `~` stands for any value of a type: `~string`, `~digits` (a number as text),
 * `~number`, `~boolean`, `~array`, `~object`, `~any`.
 * An entry with `group` says that all requests of a group make fewer revisions than they did.
 * An entry that changes nothing fails the test. One entry may hold for several released versions.
 */
import { gone } from "./correct.ts";
import type { AnyCorrection } from "./correct.ts";

/** What the answer of a replica says about itself. */
const noReplica = {
  "headers.synod-age": gone,
  "headers.synod-consistency": gone,
  "headers.synod-region": gone,
  "headers.synod-revision": gone,
} as const;

const atOnce = "others could see an instance without its checks, and a failure between the two left it so";

export const corrections: readonly AnyCorrection[] = [
  { group: "services", joined: [5, 7], reason: atOnce },
  { group: "consul registry", joined: [3, 5, 10, 12, 15, 16], reason: atOnce },
  {
    group: "consul sessions",
    joined: [4],
    reason: "a session could be missing although a part of it was written",
  },
  {
    request: "consul sessions: read the key after that",
    now: { "headers.x-consul-index": "7", "body.0.ModifyIndex": 7 },
    reason: "the index of a released key changed with the locks of other keys, and differed between replicas",
  },
  {
    request: "consul registry: register under another service",
    now: { status: 200, "headers.content-type": gone, "headers.x-content-type-options": gone, body: null },
    reason: "a service that got a new name could not be registered until somebody removed the old one",
  },
  {
    request: "consul registry: register with a script",
    now: { status: 200, "headers.content-type": gone, "headers.x-content-type-options": gone, body: null },
    reason: "a service with a command check could not be registered",
  },
  {
    request: "consul registry: node's maintenance",
    now: { status: 400, body: "~string" },
    reason: "it took the instances of all machines out of service",
  },
  {
    request: "consul sessions: take a key for an unknown session",
    now: { body: "~starts with invalid session" },
    reason: "clients that look at the beginning of the text did not notice that their session had ended",
  },
  {
    request: "decisions: If-Lock",
    now: {
      status: 400,
      "headers.content-type": "application/problem+json",
      "body.id": gone,
      "body.value": gone,
      "body.ballot": gone,
      "body.acceptors": gone,
      "body.yours": gone,
    },
    reason: "the header was ignored, and what is decided is final",
  },
  {
    request: "rules: If-Lock on a read",
    now: {
      status: 400,
      "headers.cache-control": "no-store",
      ...noReplica,
      "body.type": "urn:synod:problem:invalid-header",
      "body.status": 400,
      "body.code": "invalid-header",
    },
    reason: "the header was ignored: the answer said nothing about the lock",
  },
  {
    request: "rules: session on a read",
    now: {
      status: 400,
      "headers.content-type": "application/problem+json",
      "headers.cache-control": "no-store",
      "headers.etag": gone,
      ...noReplica,
      body: {
        type: "urn:synod:problem:invalid-header",
        title: "~string",
        status: 400,
        detail: "~string",
        code: "invalid-header",
        retryable: false,
      },
    },
    reason: "the header was ignored: the read took no place in its session, and the next write was out of order",
  },
  {
    request: "transactions: nothing",
    now: {
      status: 400,
      "headers.content-type": "application/problem+json",
      "headers.cache-control": "no-store",
      ...noReplica,
      "body.succeeded": gone,
      "body.revision": gone,
      "body.results": gone,
    },
    reason: "a body whose members were lost on the way looked like a success",
  },
  ...[
    "decisions: read",
    "decisions: read by HEAD",
    "decisions: read the bytes",
    "decisions: read with the known tag",
    "cluster: /decisions/colour in region 0",
    "cluster: /decisions/colour in region 1",
    "cluster: /decisions/colour in region 2",
    "kinds: /decisions/colour",
    "kinds: /decisions/who",
  ].map((request) => ({
    request,
    now: { "headers.cache-control": "no-cache" },
    reason: "a browser answered from its cache for a year, also after the local data was deleted",
  })),
];
