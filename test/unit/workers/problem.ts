/** Returns the problem code that a parser throws. */
import { Problem } from "../../../workers/http/problems.ts";
import type { ProblemCode } from "../../../workers/http/problems.ts";

export function codeOf(run: () => unknown): ProblemCode | "none" {
  try {
    run();
  } catch (error) {
    if (error instanceof Problem) return error.code;
    throw error;
  }
  return "none";
}
