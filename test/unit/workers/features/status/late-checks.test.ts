/** The warning about late health checks gives only advice that helps. */
import { expect, it } from "vitest";
import { messagesOf } from "../../../../../src/support/text/warnings.ts";
import { lateCheckWarnings } from "../../../../../workers/features/status/routes/late-checks.ts";

const adviceFor = (slow: number, checkPrivate: boolean): string =>
  messagesOf(lateCheckWarnings({ region: "weur", checks: 1_200, slow, lateMs: 30_000 }, checkPrivate)).join();

it("[S11] advises shorter timeouts only if a target is slow", () => {
  expect(adviceFor(0, false)).toMatch(/6 divided by their response time.*`synod check`/);
  expect(adviceFor(0, false)).not.toContain("timeouts");
  expect(adviceFor(1, false)).toContain("shorter timeouts");
});

it("[S11] says that a private address is not enough while Synod checks those itself", () => {
  expect(adviceFor(0, true)).toMatch(/without `--checks private`.*register the checks again.*`synod check`/);
  expect(adviceFor(0, false)).not.toContain("--checks");
});
