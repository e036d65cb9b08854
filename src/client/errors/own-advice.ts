/** Advice that is attached where an error arises. It replaces the usual advice for the error's code (`advice.ts`). */

/** Null: the message says all that is needed. Undefined: the usual advice applies. */
export type Advice = string | null | undefined;

/** The advice is no field of the error, because users log and compare errors. */
const attached = new WeakMap<Error, Advice>();

export function withAdvice<Failure extends Error>(error: Failure, advice: Advice): Failure {
  attached.set(error, advice);
  return error;
}

export const ownAdviceOf = (error: Error): Advice => attached.get(error);
