/** Refuses a prefix that was meant as a pattern, such as `users:*`. It would silently select no key. Upholds G63. */
import { invalid } from "../error.ts";

/** @throws {SynodError} `invalid-argument` */
export function refusePattern(prefix: unknown): void {
  if (typeof prefix !== "string" || !/(?:^|[:/._|-])\*+$/.test(prefix)) return;
  throw invalid(
    "a prefix is no pattern, so leave the * out. If the keys really have a * there, pass new TextEncoder().encode(prefix)",
  );
}
