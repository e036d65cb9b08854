/** Reports a broken rule of SPEC. */

/** @throws {Error} whose message names the broken rule first. */
export function violated(rule: string, what: string): never {
  throw new Error(`[${rule}] ${what}`);
}
