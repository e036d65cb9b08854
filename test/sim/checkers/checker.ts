/**
 * The interface of a checker. It observes a run or verifies the final history, and throws an error with the rule id.
 */
import type { ApiDesk } from "../actors/api-desk.ts";
import type { Crowds } from "../actors/crowds.ts";
import type { Deciders } from "../actors/deciders.ts";
import type { Desk } from "../actors/desk.ts";
import type { Instances } from "../actors/instances.ts";
import type { KeyClients } from "../actors/key-clients.ts";
import type { LeaseHolders } from "../actors/lease-holders.ts";
import type { LockHolders } from "../actors/lock-holders.ts";
import type { Pipelines } from "../actors/pipelines.ts";
import type { RegistryDesk } from "../actors/registry-desk.ts";
import type { Watchers } from "../actors/watchers.ts";
import type { ExpiryGuard } from "../../../src/store/command.ts";
import type { StoreLimits } from "../../../src/store/store-limits.ts";
import type { Cluster } from "../cluster.ts";
import type { AcceptorTurn } from "../nodes/acceptor-node.ts";
import type { ReplicaTurn } from "../nodes/replica-node.ts";
import type { ChosenLog } from "./chosen-log.ts";

/** The parts of a run that checkers can inspect. */
export interface Scene {
  readonly cluster: Cluster;
  readonly chosen: ChosenLog;
  readonly keys: KeyClients;
  readonly crowds: Crowds;
  readonly decisions: Deciders;
  readonly instances: Instances;
  readonly pipelines: Pipelines;
  /** The requests and responses of the remaining actors. */
  readonly desk: Desk;
  readonly leaseHolders: LeaseHolders;
  readonly lockHolders: LockHolders;
  readonly watchers: Watchers;
  /** The requests to the registry. Empty in a run without registry clients. */
  readonly registry: RegistryDesk;
  /** The requests to the public API. */
  readonly api: ApiDesk;
  /** How long history is kept. */
  readonly history: Pick<StoreLimits, "historyMs" | "historyRevisions" | "keptSlots">;
  /** How many leases of a group must miss their renewals before they are held (H1). */
  readonly expiryGuard: ExpiryGuard;
  /** Votes that acceptors keep below what a majority of replicas has applied. */
  readonly keptSlots: number;
  /** The virtual time in ms by which all faults have ended and the cluster must have recovered. */
  readonly healthyFrom: () => number;
}

export interface Checker {
  /** Called after each durable step of an acceptor, and after each answer of a replaced instance. */
  acceptorTurned?(turn: AcceptorTurn): void;
  /** Called after each durable step of a replica. */
  replicaTurned?(turn: ReplicaTurn): void;
  /** Called periodically. */
  moment?(): void;
  /** Called after recovery, when no request is in flight. */
  end?(): void;
}

/** Makes a checker for one run. */
export type CheckerOf = (scene: Scene) => Checker;

/** @throws {Error} whose message names the broken rule first. */
export function violated(rule: string, what: string): never {
  throw new Error(`[${rule}] ${what}`);
}
