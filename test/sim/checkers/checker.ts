/**
 * The interface of a checker. It observes a run or verifies the final history, and throws an error with the rule id.
 */
import type { ApiDriver } from "../actors/api/driver.ts";
import type { Crowds } from "../actors/crowds.ts";
import type { Deciders } from "../actors/deciders.ts";
import type { Driver } from "../actors/driver.ts";
import type { Instances } from "../actors/instances.ts";
import type { KeyClients } from "../actors/key-clients.ts";
import type { LeaseHolders } from "../actors/lease-holders.ts";
import type { LockHolders } from "../actors/lock-holders.ts";
import type { Pipelines } from "../actors/pipelines.ts";
import type { RegistryDriver } from "../actors/registry-driver.ts";
import type { Watchers } from "../actors/watchers.ts";
import type { ExpiryGuard } from "../../../src/store/shared/command.ts";
import type { StoreLimits } from "../../../src/store/shared/store-limits.ts";
import type { Cluster } from "../cluster.ts";
import type { AcceptorStepRecord } from "../nodes/acceptor-node.ts";
import type { ReplicaStepRecord } from "../nodes/replica-node.ts";
import type { ChosenLog } from "./chosen-log.ts";

/** The parts of a run that checkers can inspect. */
export interface RunState {
  readonly cluster: Cluster;
  readonly chosen: ChosenLog;
  readonly keys: KeyClients;
  readonly crowds: Crowds;
  readonly decisions: Deciders;
  readonly instances: Instances;
  readonly pipelines: Pipelines;
  /** The requests and responses of the remaining actors. */
  readonly driver: Driver;
  readonly leaseHolders: LeaseHolders;
  readonly lockHolders: LockHolders;
  readonly watchers: Watchers;
  /** The requests to the registry. Empty in a run without registry clients. */
  readonly registry: RegistryDriver;
  /** The requests to the public API. */
  readonly api: ApiDriver;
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
  onAcceptorStep?(turn: AcceptorStepRecord): void;
  /** Called after each durable step of a replica. */
  onReplicaStep?(turn: ReplicaStepRecord): void;
  /** Called periodically. */
  moment?(): void;
  /** Called after recovery, when no request is in flight. */
  end?(): void;
  /** Called after every `end`. It may send further requests, and let time pass. */
  epilogue?(): Promise<void>;
}

/** Makes a checker for one run. */
export type CheckerOf = (runState: RunState) => Checker;
