/**
 * Writes a key, and derives the outcome from the answers. With an `Idempotency-Key`, retries at any region until the
 * outcome is known. The history records all attempts as one call.
 */
import type { Condition } from "../../../support/linearizability/key-value-calls.ts";
import type { WriteOutcome } from "../recording.ts";
import { problemIn, taggedRevision, type Answer, type Exchange, type Reply } from "./http.ts";
import { send, troubleIn, type Router } from "./router.ts";
import { pause } from "./pause.ts";

export interface Write {
  readonly operation: "put" | "delete";
  readonly key: string;
  readonly value: string | null;
  readonly condition: Condition;
  /** Null: sent once. */
  readonly idempotencyKey: string | null;
  /** Applies only to the first attempt. */
  readonly walksAwayAfterMs?: number | undefined;
}

export interface Written {
  readonly told: WriteOutcome;
  readonly sent: number;
  readonly retriedInDoubt: boolean;
  readonly calledAt: number;
  readonly returnedAt: number;
}

interface UntilEnding extends Router {
  readonly ending: () => boolean;
}

const attemptsUnderOneKey = 8;
const pauseBetweenAttemptsMs = 150;

export async function carryOut(router: UntilEnding, write: Write): Promise<Written> {
  const attempts = write.idempotencyKey === null ? 1 : attemptsUnderOneKey;
  let inDoubt = false;
  for (let sent = 1, calledAt = Infinity; ; sent += 1) {
    const { reply, ...times } = await sendOnce(router, write, sent === 1 ? write.walksAwayAfterMs : undefined);
    calledAt = Math.min(calledAt, times.calledAt);
    const told = conclude(router, write, reply);
    const retriedInDoubt = inDoubt;
    inDoubt ||= told.type === "unknown";
    const settled = told.type === "acknowledged" || told.type === "refused";
    if (settled || sent === attempts || router.ending()) {
      // Even if the last attempt was not applied, an earlier one may have been, or may still be.
      const known: WriteOutcome = settled || !inDoubt ? told : { type: "unknown" };
      return { told: known, sent, retriedInDoubt, calledAt, returnedAt: times.returnedAt };
    }
    await pause(pauseBetweenAttemptsMs);
  }
}

/** Sends the write again, like a client that missed the answer. */
export async function repeat(router: Router, write: Write): Promise<WriteOutcome> {
  const { reply } = await sendOnce(router, write);
  return conclude(router, write, reply);
}

async function sendOnce(router: Router, write: Write, walksAwayAfterMs?: number): Promise<Exchange> {
  const headers: Record<string, string> = { ...headersOf(write.condition) };
  if (write.idempotencyKey !== null) headers["idempotency-key"] = write.idempotencyKey;
  return send(router, `/kv/${write.key}`, {
    method: write.operation === "put" ? "PUT" : "DELETE",
    headers,
    walksAwayAfterMs,
    ...(write.value === null ? {} : { body: write.value }),
  });
}

function headersOf(condition: Condition): Readonly<Record<string, string>> {
  switch (condition.type) {
    case "always":
      return {};
    case "unchanged-since":
      return { "if-match": `"${condition.modRevision}"` };
    case "present":
      return { "if-match": "*" };
    case "absent":
      return { "if-none-match": "*" };
  }
}

function conclude(router: Router, write: Write, reply: Reply): WriteOutcome {
  switch (reply.type) {
    case "not-sent":
      return { type: "not-applied" };
    case "no-answer":
      return { type: "unknown" };
    case "answered":
      return read(router, write, reply.answer);
  }
}

function read(router: Router, { operation, key }: Write, answer: Answer): WriteOutcome {
  if (answer.status < 300) return acknowledged(answer);
  if (answer.status === 412 && problemIn(answer).code === "precondition-failed") {
    return { type: "refused", modRevision: taggedRevision(answer) };
  }
  const { outcome } = troubleIn(router, `${operation} ${key}`, answer);
  return { type: outcome === "not-applied" ? "not-applied" : "unknown" };
}

function acknowledged({ body }: Answer): WriteOutcome {
  const { revision, version, deleted } = JSON.parse(body) as {
    readonly revision: number;
    readonly version?: number;
    readonly deleted?: boolean;
  };
  return { type: "acknowledged", revision, version: version ?? null, changed: deleted ?? true };
}
