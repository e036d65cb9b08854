/**
 * Wrong answers of released versions, and what the current code answers instead. All other answers must stay.
 * `test/processes/released-api.test.ts` prints a ready entry for each difference, and fails if an entry changes
 * nothing. An entry applies to all released versions, unless it names a `version`.
 */
import { gone, type AnyCorrection } from "./correct.ts";

const atOnce = "others could see an instance without its checks, and a failure between the two left it so";
const emptyClaim = "a claim that found only busy groups changed the store";

/**
 * - `request` is the group, a colon and the request's name, such as "locks: release again".
 * - `now` maps each changed path to its new value: `status`, `headers.<name>`, `body` or `body.results.0.status`.
 *   `gone` marks a removed member. `~string`, `~digits` (a number as text), `~number`, `~boolean`, `~array`, `~object`
 *   and `~any` match any value of that type.
 * - An entry with `group` states that the group's requests make fewer revisions than they did.
 * - An entry with `restored` states that requests get the answer of an earlier release again.
 */
export const corrections: readonly AnyCorrection[] = [
  { version: "0.1.0", group: "services", joined: [5, 7], reason: atOnce },
  { version: "0.1.0", group: "consul registry", joined: [3, 5, 10, 12, 15, 16], reason: atOnce },
  {
    version: "0.1.0",
    group: "consul sessions",
    joined: [4],
    reason: "a session could be missing although a part of it was written",
  },
  {
    request: "dns: A of 0a000001.addr.synod",
    now: { "body.Answer.0.TTL": 86_400 },
    reason: "resolvers asked every 5 s for each of these names, which never change",
  },
  {
    request: "consul sessions: read the key after that",
    now: { "headers.x-consul-index": "7", "body.0.ModifyIndex": 7 },
    reason: "the index of a released key changed with the locks of other keys, and differed between replicas",
  },
  {
    request: "consul sessions: session with checks",
    now: { status: 500 },
    reason: "sessions could not be tied to checks. This one names a check that does not exist",
  },
  {
    request: "consul registry: register under another service",
    now: { status: 200, "headers.content-type": gone, "headers.x-content-type-options": gone, body: null },
    reason: "a service that got a new name could not be registered until a client removed the old one",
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
  ...["ignored input:", "rules: If-Lock on a read", "rules: session on a read", "transactions: nothing"].map(
    (restored) => ({ version: "0.2.0" as const, restored, reason: "programs for version 0.1.0 stopped working" }),
  ),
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
  ...["jobs: the job is pushed", "all-killed: jobs, the job is pushed"].map((request) => ({
    request,
    now: { "headers.synod-consistency": "~string" },
    reason: "the header says whether the request had to wait, and the push may be over before it arrives",
  })),
  { version: "0.2.0", group: "order of jobs", joined: [7], reason: emptyClaim },
  { request: "order of jobs: next job of the group", now: { "body.jobs.0.token": 8 }, reason: emptyClaim },
  {
    request: "jobs: method that a queue does not take",
    now: {
      status: 200,
      "headers.content-type": "application/json",
      "headers.allow": gone,
      "headers.x-content-type-options": gone,
      body: "~object",
    },
    reason: "a queue could not be deleted",
  },
  ...["kinds: status", "kinds: status of a trimmed log"].map((request): AnyCorrection => ({
    version: "0.3.0",
    request,
    now: {
      "body.acceptors.0.storedBytes": "~number",
      "body.acceptors.1.storedBytes": "~number",
      "body.acceptors.2.storedBytes": "~number",
      "body.replicas.0.storedBytes": "~number",
      "body.replicas.1.storedBytes": "~number",
      "body.replicas.2.storedBytes": "~number",
      "body.storage.usedBytes": "~number",
    },
    reason: "these are the measured sizes of the databases, and each new table takes one page",
  })),
];
