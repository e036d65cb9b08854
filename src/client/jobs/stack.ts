/** The stack that is stored with a failed attempt (SPEC J60). */
import { clippedStack } from "../../support/text/clipped-stack.ts";

/** Limits the errors of one stack, because causes can form a cycle. */
const mostErrors = 5;

/** The stack of what a handler has thrown, followed by those of its causes. Undefined if it has none. */
export function stackOf(thrown: unknown): string | undefined {
  const errors = new Set([thrown]);
  const stacks: string[] = [];
  // The loop also visits the causes that it adds.
  for (const error of errors) {
    const { stack, cause, errors: several } = Object(error) as Readonly<Record<string, unknown>>;
    if (typeof stack === "string") stacks.push(stack);
    else if (error !== thrown && typeof error === "string") stacks.push(error);
    const causes: readonly unknown[] = error instanceof AggregateError && Array.isArray(several) ? several : [];
    for (const one of [cause, ...causes]) if (one !== undefined && errors.size < mostErrors) errors.add(one);
  }
  return clippedStack(stacks.join("\nCaused by: ")) || undefined;
}
