/**
 * Makes sure that another replica learns of new jobs and timers, even if the leader fails right after it has confirmed
 * them (SPEC J81). Idle replicas ask nobody. So while the acceptors vote, the leader tells a peer which slot to expect.
 */
import { slot, type Slot } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import type { JobCommand } from "../../store/jobs/commands.ts";
import type { Calls, Step } from "../step.ts";
import type { Peers } from "../sync/peers.ts";

/** No replica reaches this slot, so a peer that expects it always asks the acceptors. */
const anyLater = slot(2 ** 48);
/** That question also finds the commands of this time after the notice, so they need no notice of their own. */
const coveredMs = limits.store.expiryFallbackMs / 2;

/** Claims and reports follow from a job or a lease that the peers know. */
const needsNotice = ({ type }: JobCommand): boolean => type !== "claim" && type !== "report" && type !== "exchange";

export class Notices {
  readonly #calls: Calls;
  readonly #peers: Peers;
  #isOwed = false;
  #sent = { at: -Infinity, atLeast: slot(0) };
  #expected: { readonly atLeast: Slot; readonly by: number }[] = [];

  constructor(calls: Calls, peers: Peers) {
    this.#calls = calls;
    this.#peers = peers;
  }

  /** Called before each proposal. @param next the slot of the next batch, or null if this replica does not lead. */
  send(step: Step, next: Slot | null): void {
    this.#isOwed ||= step.jobCommands.some(needsNotice);
    if (!this.#isOwed || next === null) return;
    this.#isOwed = false;
    const isRecent = step.now < this.#sent.at + coveredMs;
    const region = isRecent && this.#sent.atLeast === anyLater ? null : this.#peers.best(new Set());
    if (region === null) return;
    this.#sent = { at: step.now, atLeast: isRecent ? anyLater : next };
    const notice = { type: "ping", atLeast: this.#sent.atLeast } as const;
    this.#calls.send(step, { type: "ignored", region }, { kind: "replica", region }, notice, limits.log.callMs);
  }

  receive({ now }: Step, atLeast: Slot): void {
    this.#expected.push({ atLeast, by: now + limits.store.expiryFallbackMs });
  }

  /** @returns true if an expected slot has not come in time. The replica must then ask the acceptors. */
  isOverdue(step: Step, applied: Slot): boolean {
    if (this.#expected.length === 0) return false;
    const missing = this.#expected.filter(({ atLeast }) => atLeast > applied);
    this.#expected = missing.filter(({ by }) => by > step.now);
    if (this.#expected.length > 0) step.wakeBy(step.now + limits.log.silenceMinMs);
    return this.#expected.length < missing.length;
  }
}
