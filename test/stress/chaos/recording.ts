/**
 * The requests and answers of a chaos run, as plain data for the checks. All times are `performance.now()` of the
 * clients' process, taken before a request is sent and after its whole answer has arrived.
 */
import type { Condition } from "../../support/linearizability/key-value-calls.ts";

export type Consistency = "linearizable" | "session" | "local";

interface Made {
  readonly client: string;
  readonly calledAt: number;
  /** If the outcome is unknown, the time at which the client stopped waiting. */
  readonly returnedAt: number;
}

/** The outcome of a write, as its client knows it (SPEC U1). */
export type WriteOutcome =
  | {
      readonly type: "acknowledged";
      /** The store's revision in the answer. */
      readonly revision: number;
      /** Of a put: how often the key was written since it was created. */
      readonly version: number | null;
      /** Whether a delete found the key. True for a put. */
      readonly changed: boolean;
    }
  /** 412, with the key's mod revision if it exists. */
  | { readonly type: "refused"; readonly modRevision: number | null }
  | { readonly type: "not-applied" }
  | { readonly type: "unknown" };

export interface WriteCall extends Made {
  readonly operation: "put" | "delete";
  readonly key: string;
  /** The value of a put. It is unique in the run. */
  readonly value: string | null;
  readonly condition: Condition;
  /** How often it was sent: more than once only under an `Idempotency-Key`. */
  readonly sent: number;
  /** Whether an earlier attempt had an unknown outcome. */
  readonly retriedInDoubt: boolean;
  readonly told: WriteOutcome;
}

export interface Found {
  readonly value: string;
  readonly modRevision: number;
  /** Only listings report it. */
  readonly version: number | null;
}

/** What an answered read showed. */
export interface ReadCall extends Made {
  /** Whether all keys of a group were read at once. */
  readonly listing: boolean;
  /** The key that was read; of a listing each key of the group, absent ones included. */
  readonly shown: readonly Shown[];
  /** The consistency that the client assumes. */
  readonly consistency: Consistency;
  readonly atLeast: number | null;
  readonly revision: number;
  /** Null: `unknown`. */
  readonly ageMs: number | null;
  readonly servedBy: string;
}

export interface Shown {
  readonly key: string;
  /** Null: absent. */
  readonly found: Found | null;
}

/** An answered request that was sent once more under its `Idempotency-Key`: the first outcome must hold (SPEC X1). */
export interface Repeat {
  readonly client: string;
  readonly key: string;
  readonly first: WriteOutcome;
  readonly again: WriteOutcome;
}

export interface DecisionCall extends Made {
  readonly id: string;
  /** Null for a read. */
  readonly proposed: string | null;
  readonly told:
    | { readonly type: "decided"; readonly value: string; readonly yours: boolean }
    | { readonly type: "nothing" }
    | { readonly type: "not-applied" }
    | { readonly type: "unknown" };
}

/** A registration or renewal that was acknowledged. */
export interface Renewal extends Made {
  readonly instance: string;
  readonly ttlMs: number;
}

/** An answered linearizable lookup of the service. */
export interface Lookup extends Made {
  readonly instances: readonly string[];
}

/** A lock that was given to a client. */
export interface Acquisition extends Made {
  readonly token: number;
}

/** The period in which a client acted as the lock holder. */
export interface Hold {
  readonly client: string;
  readonly token: number;
  readonly from: number;
  to: number;
}

/** A write of the counter, guarded by a token. */
export interface GuardedWrite extends Made {
  readonly token: number;
  readonly value: number;
  readonly told: "acknowledged" | "refused" | "not-applied" | "unknown";
  /** If acknowledged: the write's revision, and the counter's version after it. */
  readonly made: { readonly revision: number; readonly version: number } | null;
}

/** A request that timed out. */
export interface Silence {
  readonly region: string;
  readonly what: string;
  readonly calledAt: number;
  readonly returnedAt: number;
}

/** A request that was refused. */
export type Refusal = Silence;

export class Recording {
  readonly writes: WriteCall[] = [];
  readonly reads: ReadCall[] = [];
  readonly repeats: Repeat[] = [];
  readonly decisions: DecisionCall[] = [];
  readonly renewals: Renewal[] = [];
  readonly lookups: Lookup[] = [];
  readonly silences: Silence[] = [];
  /** The refusals with `founding-incomplete`. */
  readonly uninitialized: Refusal[] = [];
  readonly acquisitions: Acquisition[] = [];
  readonly holds: Hold[] = [];
  readonly guarded: GuardedWrite[] = [];
  /** Answers that no fault explains. Each one is a violation. */
  readonly surprises: string[] = [];
  /** Operations by kind, and of each kind by outcome. */
  readonly counts = new Map<string, Map<string, number>>();

  /** Why requests failed, and how often: problem codes, silence, broken connections. */
  readonly troubles = new Map<string, number>();

  count(kind: string, outcome: string): void {
    const outcomes = this.counts.get(kind) ?? new Map<string, number>();
    this.counts.set(kind, outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1));
  }

  trouble(why: string): void {
    this.troubles.set(why, (this.troubles.get(why) ?? 0) + 1);
  }
}
