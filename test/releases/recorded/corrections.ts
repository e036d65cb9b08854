/**
 * Responses about the stored data of a release that differ from what that release answered. They last as long as its
 * data. `released-data.test.ts` prints a ready entry for each difference. `breaks.ts` has the responses of the API.
 */
import { everyRequest, gone, invalidBody, refusedRetry, withoutUnserved, type Correction } from "./correct.ts";

export const corrections: readonly (Correction & { readonly reason: string })[] = [
  {
    request: everyRequest,
    now: { "headers.synod-stack-limit": gone },
    reason: "the server shortens a long stack itself, so no worker needs the limit",
  },
  ...[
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
  ...["kinds: status", "all-killed: kinds, status"].map((request) => ({
    request,
    now: withoutUnserved,
    reason: "a Checker runs all of its checks",
  })),
  ...["all-killed", "all-backup"].map((set) => ({
    request: `${set}: sharedToken, remove the mark`,
    now: invalidBody,
    reason: "no request sets or removes the mark `shared`, which goes on protecting its token",
  })),
  ...["all-killed", "all-backup"].map((set) => ({
    request: `${set}: undo, retry from the undone step`,
    now: refusedRetry,
    reason: "a bank ignores a repeated charge, so each retry after a clean-up needs `force`",
  })),
  ...Object.entries({
    counts: { doneAtFirst: "~number", interrupted: "~number", doneAtLast: "~number" },
    "writes of results": { once: "~number", all: "~number" },
  }).map(([name, now]) => ({
    version: "0.16.0" as const,
    request: `all-killed: workers, ${name}`,
    now,
    reason: "only one acceptor had stored the last batch at the kill, so it can be applied early, late or never",
  })),
  ...["kinds: status", "kinds: status of a trimmed log"].map((request) => ({
    version: "0.3.0" as const,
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
