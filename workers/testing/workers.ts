/** Knows which queues have a worker that asks for jobs, so that `advance` waits only for jobs that will be taken. */
import type { ClientRequest } from "../../src/replica/messages.ts";
import type { ReplicaExecutor } from "../objects/replica-executor.ts";
import { realNow } from "./clock.ts";

/** A worker that leaves a ready job alone for this long, and sends no claim, has stopped. */
const absentMs = 3000;

/** By namespace and queue: since when a job is ready for the worker, in real time. Each claim sets it to null. */
const awaitedSince = new Map<string, number | null>();

export const forgetWorkers = (): void => awaitedSince.clear();

export function noteWorkers(executor: ReplicaExecutor): void {
  const request = executor.request.bind(executor);
  executor.request = (address, eventOf, answer) => {
    const event = eventOf(0);
    if (event.type === "client")
      for (const queue of claimedIn(event.request)) awaitedSince.set(`${address.namespace}/${queue}`, null);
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

/** Called while the queue has a ready job. @param name the namespace and the queue. */
export function expectsWorker(name: string): boolean {
  if (!awaitedSince.has(name)) return false;
  const since = awaitedSince.get(name) ?? realNow();
  awaitedSince.set(name, since);
  return realNow() - since < absentMs;
}
