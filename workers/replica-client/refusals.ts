/** Turns the failures of replicas and the refusals of the store into the problems of the API. */
import { assertNever } from "../../src/support/assert.ts";
import { limits } from "../../src/support/limits.ts";
import type { ClientReply, Failure } from "../../src/replica/messages.ts";
import type { AddRefusal, Outcome } from "../../src/store/shared/command.ts";
import { bytesOf } from "../../src/support/bytes.ts";
import { bytesField } from "../../src/wire/bytes-field.ts";
import { withRecentCauses } from "../adapters/exhausted-limits.ts";
import { tagOf } from "../http/conditions.ts";
import { outcomeOf, type WriteOutcome } from "../http/responses/outcome.ts";
import { Problem, withOutcome } from "../http/responses/problems.ts";
import type { FailedReply } from "./stages/stage.ts";

/** Failures after which no other replica is asked, because it would answer the same, or would only get more load. */
const final: readonly Failure[] = [
  "revision-in-future",
  "wrong-regions",
  "founding-conflict",
  "founding-incomplete",
  "overloaded",
  "deadline-passed",
  "too-large",
  "quota-exceeded",
];

export const isFinal = (failure: Failure): boolean => final.includes(failure);

/** True if a replica reports a failure, but may have forwarded the write, so that it may still be applied. */
export const isOpen = (reply: ClientReply): boolean => reply.type === "failed" && reply.outcome === "unknown";

/** The problem for a request that no replica has served. @param last the last failure, or null after only timeouts. */
export function failureOf(last: FailedReply | null, outcome: WriteOutcome): Problem {
  const { failure, detail } = last ?? ({ failure: "no-quorum", detail: "no replica answered in time" } as const);
  const isUnanswered = failure === "no-quorum" || failure === "founding-incomplete";
  return new Problem(failure, isUnanswered ? withRecentCauses(detail) : detail, { outcome });
}

/** The problem for a write that the store refused. @param inDoubt another copy may have been applied (SPEC U1). */
export function refusal(outcome: Outcome, inDoubt: boolean, headers: Readonly<Record<string, string>> = {}): Problem {
  switch (outcome.type) {
    case "condition-failed": {
      const { modRevision } = outcome;
      if (modRevision === null) return new Problem("precondition-failed", "the key does not exist", { headers });
      const detail = `the key was last changed by revision ${modRevision}`;
      const extra = { modRevision };
      return new Problem("precondition-failed", detail, { headers: { ...headers, etag: tagOf(modRevision) }, extra });
    }
    case "out-of-order": {
      const { expected } = outcome;
      return new Problem("out-of-order", `the next sequence of this session is ${expected}`, {
        headers,
        extra: { expected },
      });
    }
    case "id-reused":
      return new Problem("idempotency-key-reused", "an earlier request under this key was different");
    case "past-deadline":
      return new Problem("deadline-passed", "the request reached the log after its deadline", {
        outcome: outcomeOf(inDoubt),
      });
    case "deadline-too-far":
      return new Problem(
        "deadline-passed",
        "the request's deadline is too far ahead of the log's time, so a clock is wrong",
        { outcome: outcomeOf(inDoubt) },
      );
    case "refused": {
      const problem = refusedProblem(outcome, headers);
      // This refusal is not stored, so another copy may be applied after the restore.
      return outcome.why === "awaits-restore" && inDoubt ? withOutcome(problem, "unknown") : problem;
    }
    case "put":
    case "deleted":
    case "expired":
    case "suspected":
    case "txn":
    case "granted":
    case "renewed":
    case "permits":
    case "revoked":
    case "compacted":
    case "joined":
    case "restore":
    case "jobs":
      throw new Error(`unexpected outcome ${outcome.type}`);
    default:
      return assertNever(outcome, "outcome");
  }
}

const addFailures = {
  "below-min": ["out-of-bounds", "the sum would be below min"],
  "above-max": ["out-of-bounds", "the sum would be above max"],
  "not-an-integer": ["not-an-integer", "its value is not a decimal integer, such as 42"],
  "counter-overflow": ["counter-overflow", `its value or the sum is beyond ±${Number.MAX_SAFE_INTEGER}`],
} as const;

/** The text omits the counter's value, because a worker copies it into the job's errors, which other API tokens read. */
function addProblem(
  why: AddRefusal["why"],
  counter: AddRefusal["counter"] | undefined,
  headers: Readonly<Record<string, string>>,
): Problem {
  const [code, reason] = addFailures[why];
  if (counter === undefined) return new Problem(code, `cannot add to a key: ${reason}`, { headers });
  // The first byte of a stored key names its key space.
  const name = bytesField("key", "keyEncoding", bytesOf(counter.key.slice(1)));
  const extra = { ...name, ...(counter.current === null ? {} : { current: counter.current }) };
  return new Problem(code, `cannot add to the key ${name.key}: ${reason}. Nothing was changed`, { headers, extra });
}

export const movedProblem = (to: string, headers: Readonly<Record<string, string>> = {}): Problem =>
  new Problem("prefix-moved", `the keys have moved to the namespace ${to}: use /ns/${to}/`, { headers, extra: { to } });

export function refusedProblem(
  { why, compactedRevision, to = "", counter }: Omit<Extract<Outcome, { readonly type: "refused" }>, "revision">,
  headers: Readonly<Record<string, string>> = {},
): Problem {
  switch (why) {
    case "key-not-found":
      return new Problem("key-not-found", "the key does not exist, so its value, ttl or lease cannot be kept", {
        headers,
      });
    case "expiry-passed":
      return new Problem(why, "the instant in expires has passed by Synod's clock, so nothing was written", {
        headers,
      });
    case "lease-not-found":
      return new Problem(why, "the lease has ended or was never granted", { headers });
    case "lease-exists":
      return new Problem(why, "a lease with this id already exists", { headers });
    case "lease-elsewhere":
      return new Problem("instance-elsewhere", "the instance is registered under another service", {
        headers,
      });
    case "lock-lost":
      return new Problem(why, "the token no longer holds the lock or leads the election", { headers });
    case "attempt-lost":
      return new Problem(why, "the attempt has ended, or another one has begun", { headers });
    case "awaits-restore":
      return new Problem(why, "the namespace has lost its majority, and waits for synod recover", { headers });
    case "jobs-full":
      return new Problem("queue-full", `nothing was added: a queue may have ${limits.jobs.waitingJobs} waiting jobs`, {
        headers,
      });
    case "queue-full":
      return new Problem(why, `a queue may have at most ${limits.store.waitListEntries} entries`, { headers });
    case "compacted":
      return new Problem(
        "revision-compacted",
        `the history before revision ${compactedRevision} was already compacted`,
        {
          headers,
          extra: { compactedRevision },
        },
      );
    case "future":
      return new Problem("revision-in-future", "the revision does not exist yet", { headers });
    case "result-too-large":
      return new Problem(
        why,
        `the answer to a transaction may have at most ${limits.store.transactionResultBytes} bytes, or ${limits.store.earlierResultBytes} until all regions are upgraded`,
        {
          headers,
        },
      );
    case "too-many-keys":
      return new Problem(
        why,
        `one request may delete at most ${limits.store.deletedKeys} keys, a transaction may examine ${limits.store.transactionKeys}, and a read ${limits.store.rangeKeys} with the deleted ones (a lookup in the registry ${limits.services.lookupKeys} keys and ${limits.services.lookupReadBytes} bytes)`,
        { headers },
      );
    case "frozen":
      return new Problem("prefix-frozen", "the keys are being moved to another namespace: try again shortly", {
        headers,
      });
    case "moved":
      return movedProblem(to, headers);
    case "not-moved":
      return new Problem("move-conflict", "exactly this prefix must have a move in the state moved", { headers });
    case "moves-overlap":
      return new Problem("move-conflict", "the prefix overlaps that of another move: see GET /moves", { headers });
    case "too-many-moves":
      return new Problem("move-conflict", `a namespace may have ${limits.store.moves} moves: delete an old one`, {
        headers,
      });
    case "below-min":
    case "above-max":
    case "not-an-integer":
    case "counter-overflow":
      return addProblem(why, counter, headers);
    case "busy":
      return new Problem("overloaded", "too many large transactions, or bulk changes of one queue, at the same time", {
        headers,
      });
    default:
      return assertNever(why, "refusal");
  }
}
