/**
 * Synod's Durable Objects, a short distance away. Without a delay, a call ends before workerd reads the visitor's socket
 * again, so no visitor could leave inside it.
 */
import * as synod from "../../../../../workers/package.ts";

const oneWayMs = 8;

async function travel<Result>(call: () => Promise<Result> | Result): Promise<Result> {
  await scheduler.wait(oneWayMs);
  const result = await call();
  await scheduler.wait(oneWayMs);
  return result;
}

/** Delays the calls of one method. */
function delay<Name extends string>(prototype: Record<Name, (...args: never[]) => unknown>, name: Name): void {
  const method = prototype[name];
  prototype[name] = async function (this: unknown, ...args) {
    return travel(() => method.apply(this, args));
  };
}

delay(synod.Acceptor.prototype, "receive");
delay(synod.Replica.prototype, "fromClient");
delay(synod.Clock.prototype, "read");

export const { Acceptor, Checker, Clock, Replica } = synod;
