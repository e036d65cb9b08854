/** The query parameters that choose the consistency of a read. */
import { revision } from "../../src/support/brand.ts";
import type { Consistency } from "../../src/replica/messages.ts";
import { Problem } from "../http/responses/problems.ts";
import { choiceParameter, wholeParameter, type Parameter } from "../http/routing/parameters.ts";
import type { Query } from "../http/routing/query.ts";

const levelParameter = choiceParameter("consistency", "How fresh the response must be; `linearizable` by default", [
  "linearizable",
  "session",
  "local",
]);

const atLeastParameter = wholeParameter("at-least", "With `session`: a revision that the response must include", 0);

const maxAgeParameter = wholeParameter(
  "max-age",
  "With `local`: how old the state may be, in milliseconds",
  0,
  Number.MAX_SAFE_INTEGER,
  "milliseconds",
);

export const consistencyParameters: readonly Parameter<unknown>[] = [levelParameter, atLeastParameter, maxAgeParameter];

/** @throws {Problem} if a parameter belongs to another consistency level. */
export function consistencyIn(query: Query): Consistency {
  const level = query.get(levelParameter) ?? "linearizable";
  const atLeast = query.get(atLeastParameter);
  const maxAgeMs = query.get(maxAgeParameter);
  if (atLeast !== null && level !== "session")
    throw new Problem("invalid-query", "at-least requires consistency=session");
  if (maxAgeMs !== null && level !== "local") throw new Problem("invalid-query", "max-age requires consistency=local");
  switch (level) {
    case "linearizable":
      return { type: "linearizable" };
    case "session":
      if (atLeast === null) throw new Problem("invalid-query", "consistency=session requires at-least=<revision>");
      return { type: "session", atLeast: revision(atLeast) };
    case "local":
      return { type: "local", maxAgeMs };
  }
}
