/** Knows which workers and registered processes still run, so that `advance` waits only for those. */
import type { ClientRequest } from "../../src/replica/messages.ts";
import { isAnyHung } from "../local/hangs.ts";
import type { ReplicaExecutor } from "../objects/replica/replica-executor.ts";
import { realNow } from "./clock.ts";

/** A process that is awaited for this long, and sends no claim or renewal, has stopped. */
const absentMs = 3000;
/** The first claim of a worker may be on its way when `advance` begins. */
const firstClaimMs = 300;

/** By queue or lease: until when its process is awaited, in real time. Each claim ends the wait. */
const awaitedUntil = new Map<string, number>();

/** By queue with a claim: whether one came since the last reset. */
const claimed = new Map<string, boolean>();

export const hadWorker = (name: string): boolean => claimed.get(name) === true;
export const everHadWorker = (name: string): boolean => claimed.has(name);

export function forgetWorkers(): void {
  awaitedUntil.clear();
  for (const name of claimed.keys()) claimed.set(name, false);
}

export function noteWorkers(executor: ReplicaExecutor): void {
  const request = executor.request.bind(executor);
  executor.request = (address, eventOf, answer) => {
    const event = eventOf(0);
    for (const queue of event.type === "client" ? claimedIn(event.request) : []) {
      claimed.set(`${address.namespace}/${queue}`, true);
      awaitedUntil.delete(`${address.namespace}/${queue}`);
    }
    request(address, eventOf, answer);
  };
}

function claimedIn(request: ClientRequest): readonly string[] {
  if (request.type === "batch") return request.requests.flatMap(claimedIn);
  if (request.type === "claim") return claimedIn(request.write);
  if (request.type === "read") return request.query.type === "claimable" ? [request.query.queue] : [];
  if (request.type !== "write" || request.operation.type !== "jobs") return [];
  const { command } = request.operation;
  return command.type === "exchange" ? [command.claim.queue] : [];
}

function isAwaited(name: string, ms: number): boolean {
  const until = awaitedUntil.getOrInsertComputed(name, () => realNow() + ms);
  return realNow() < until;
}

/** Called while the queue has a ready job. @param name the namespace and the queue. */
export function expectsWorker(name: string): boolean {
  // A first claim may wait at a hung replica, until its gateway tries another one.
  return isAwaited(name, hadWorker(name) || isAnyHung() ? absentMs : firstClaimMs);
}

/** Called while a registration is not renewed. @param name changes with each renewal. */
export const expectsRenewal = (name: string): boolean => isAwaited(name, absentMs);
