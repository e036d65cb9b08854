/** The stack that is stored with a failed attempt (SPEC J60). */
import { clippedStack } from "../../support/text/clipped-stack.ts";

/** Limits the errors of one stack, because causes can form a cycle. */
const mostErrors = 5;

/** The stack shows these fields already, or they are instructions for Synod. */
const omittedFields: ReadonlySet<string> = new Set(["name", "message", "stack", "cause", "retry", "after"]);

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

/** Lines such as `code: "E42"`. Leaves out objects, because the errors of HTTP clients hold requests with their secrets. */
function fieldsOf(error: unknown): readonly string[] {
  const fields = Object(error) as Readonly<Record<string, unknown>>;
  // Some classes, such as `Response`, have getters for `code` or `status`.
  const names = [...new Set([...Object.keys(fields), "code", "status"])].filter((name) => !omittedFields.has(name));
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

/** A cause without a stack, as JSON. If JSON cannot express it, only its simple fields are kept. */
function textOfCause(cause: unknown): string {
  if (Object(cause) !== cause) return String(cause);
  try {
    const json: string | undefined = JSON.stringify(cause);
    if (json !== undefined && json !== "{}") return json;
  } catch {
    // The cause has a cycle or a BigInt.
  }
  return `{ ${fieldsOf(cause).join(", ")} }`;
}
