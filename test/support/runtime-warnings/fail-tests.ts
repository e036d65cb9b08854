/** A setup file of Vitest: a warning of workerd fails the test during which it appears, or else the test's file. */
import { afterAll, afterEach, expect } from "vitest";
import { RuntimeWarnings } from "./collector.ts";

const warnings = new RuntimeWarnings();

function check(): void {
  const message = warnings.take(expect.getState().testPath ?? "");
  if (message !== null) throw new Error(message);
}

afterEach(check);
afterAll(() => {
  try {
    check();
  } finally {
    warnings.close();
  }
});
