/** What a Checker, the object that runs health checks, needs from Cloudflare (`checker.ts`) or from the simulator. */
import type { ActiveCheck } from "../../../src/services/checks/check-results.ts";
import type { CheckState } from "../../../src/services/model.ts";
import type { Sql } from "../../../src/support/storage/sql.ts";
import type { RunControl } from "./check-attempts.ts";
import type { ObjectAddress } from "../../adapters/port.ts";
import type { RequestContext } from "../../context.ts";

export interface CheckerPlatform {
  readonly sql: Sql;
  /** This machine's clock in ms. */
  now(): number;
  /** Runs `work` in a transaction, which is rolled back if it throws. */
  transaction<Result>(work: () => Result): Result;
  getAlarm(): Promise<number | null>;
  setAlarm(at: number): Promise<void>;
  deleteAlarm(): Promise<void>;
  /** Keeps `work` running after the current call or alarm has returned, like `waitUntil`. */
  afterwards(work: Promise<unknown>): void;
  /** Whether this object is the one that the address names. */
  isHere(address: ObjectAddress): boolean;
  /** The context for requests to replicas and to other Checkers. */
  contextOf(address: ObjectAddress): RequestContext;
  /** Runs one health check. Never throws. @returns null if the run says nothing about the target's health. */
  runCheck(check: ActiveCheck, control: RunControl): Promise<CheckState | null>;
  logError(error: unknown): void;
}
