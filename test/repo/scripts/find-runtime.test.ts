/** What an installed Synod says if it cannot download its runtime. */
import { expect, it } from "vitest";
import { findRuntime } from "../../../scripts/package/find-runtime.ts";

it("names the cure, and announces no download, if the cache cannot be created", () => {
  const pinned = { version: "1.0.0", compatibilityDate: "9999-01-01" };
  const logged: string[] = [];
  const context = {
    project: import.meta.dirname,
    // Not even root can create a directory inside a file.
    environment: { XDG_CACHE_HOME: import.meta.filename },
    log: (line: string) => void logged.push(line),
  };
  expect(() => findRuntime(pinned, context)).toThrow(/cannot be created.*SYNOD_WORKERD/);
  expect(logged).toEqual([]);
});
