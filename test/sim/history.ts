/** The requests of clients and their responses, with virtual timestamps. The checkers verify this history. */
import type { ClientReply, Consistency } from "../../src/replica/messages.ts";
import type { Condition, Outcome } from "../../src/store/shared/command.ts";
import type { Decided } from "../../src/wire/decision-value.ts";

/** A request of a client to the store. */
export type StoreRequest =
  | { readonly type: "get"; readonly key: string }
  | { readonly type: "list" }
  | { readonly type: "put"; readonly key: string; readonly value: string; readonly condition: Condition }
  | { readonly type: "delete"; readonly key: string; readonly condition: Condition };

export interface Operation {
  readonly client: string;
  readonly asked: StoreRequest;
  /** Null for writes. */
  readonly consistency: Consistency | null;
  /** The command's id with its fingerprint. Null for reads. */
  readonly id: string | null;
  readonly calledAt: number;
  /** Null if the client crashed or the run ended before the response. */
  returnedAt: number | null;
  reply: ClientReply | null;
  /** For a write without an outcome: whether the response said that it will never take effect. */
  notApplied: boolean;
  /** The deadline is so short that it may expire in transit. */
  readonly hasty: boolean;
  /** The client has crashed. */
  abandoned: boolean;
}

/** A proposal for a decision, or a read of it. */
export interface DecisionAsked {
  readonly id: string;
  /** The id of the proposal. Null for a read. */
  readonly proposal: string | null;
  /** Null unless this is a waiting read. */
  readonly waitMs: number | null;
  readonly calledAt: number;
  returnedAt: number | null;
  /** The decided value in the response. `nothing` means that the response reported no decision. */
  told: Decided | "nothing" | null;
  notApplied: boolean;
}

/** A list of decisions, over all its pages. */
export interface DecisionsListed {
  readonly prefix: string;
  readonly calledAt: number;
  /** `at` is when the decision's page arrived. */
  readonly found: { readonly id: string; readonly proposal: string; readonly at: number }[];
  pages: number;
  isComplete: boolean;
}

/** Whether a command was rejected only for its deadline. This concerns one attempt and need not be in the log (X4). */
export const isDeadlineRejection = ({ type }: Outcome): boolean =>
  type === "past-deadline" || type === "deadline-too-far";

/** Identifies a command in the history and in the log by its id and fingerprint. */
export const nameOfCommand = (id: string, fingerprint: string | undefined | null): string =>
  `${fingerprint ?? ""} ${id}`;
