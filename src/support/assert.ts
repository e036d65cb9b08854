/**
 * Assertions on Synod's own state. They stay on in production: a broken invariant stops the object, which then restarts
 * from its storage. Never used for input from outside, which is rejected with a typed value.
 */

/** A bug in Synod: its own state contradicts a rule of SPEC. */
export class InvariantError extends Error {
  override readonly name = "InvariantError";
}

/**
 * @param rule what must hold. Begins with the id of the SPEC rule, if there is one.
 * @throws {InvariantError} when `condition` is false.
 */
export function assert(condition: boolean, rule: string): asserts condition {
  if (!condition) throw new InvariantError(rule);
}

/** Ends an exhaustive `switch`. It compiles only if every case is handled, and throws if an unknown value arrives. */
export function assertNever(value: never, what: string): never {
  throw new InvariantError(`${what}: unexpected ${JSON.stringify(value)}`);
}
