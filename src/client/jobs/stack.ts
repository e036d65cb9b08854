/** The stack that is stored with a failed attempt (SPEC J60). */
import { clippedStack } from "../../support/text/clipped-stack.ts";

/** Limits the errors of one stack, because causes can form a cycle. */
const mostErrors = 5;

/** The fields that classify an error. Any other may hold a secret, such as the `input` of an invalid URL. */
const classifyingFields = ["code", "errno", "syscall", "status", "statusCode", "sqlState", "retryable", "outcome"];

/** The stack and the fields of what a handler has thrown, followed by those of its causes. Undefined if it has none. */
export function stackOf(thrown: unknown): string | undefined {
  const errors = new Set([thrown]);
  const stacks: string[] = [];
  // The loop also visits the causes that it adds.
  for (const error of errors) {
    const { stack, message, cause, errors: several } = Object(error) as Readonly<Record<string, unknown>>;
    if (typeof stack === "string") stacks.push([stack, ...fieldsOf(error)].join("\n    "));
    else if (error !== thrown) stacks.push(textOfCause(error));
    // Without a `message`, the attempt's message is the whole value.
    else if (typeof message === "string" && (cause !== undefined || fieldsOf(error).length > 0))
      stacks.push([message, ...fieldsOf(error)].join("\n    "));
    const causes: readonly unknown[] = error instanceof AggregateError && Array.isArray(several) ? several : [];
    for (const one of [cause, ...causes])
      if (one !== undefined && one !== null && errors.size < mostErrors) errors.add(one);
  }
  return clippedStack(stacks.join("\nCaused by: ")) || undefined;
}

/** Texts such as `code: "E42"`. Leaves out objects, and fields whose getters throw. */
function fieldsOf(error: unknown, names: readonly string[] = classifyingFields): readonly string[] {
  const fields = Object(error) as Readonly<Record<string, unknown>>;
  return names.flatMap((name) => {
    try {
      const value = fields[name];
      if (typeof value === "string") return `${name}: ${JSON.stringify(value)}`;
      return typeof value === "number" || typeof value === "bigint" || typeof value === "boolean"
        ? `${name}: ${value}`
        : [];
    } catch {
      return [];
    }
  });
}

/** Describes a cause that has no stack. */
function textOfCause(cause: unknown): string {
  if (Object(cause) !== cause) return String(cause);
  const fields = fieldsOf(cause, ["name", "message", ...classifyingFields]);
  return fields.length === 0 ? "an object" : `{ ${fields.join(", ")} }`;
}
