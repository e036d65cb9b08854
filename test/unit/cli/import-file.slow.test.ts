/** Reading an export that does not fit in memory. */
import { expect, it } from "vitest";
import { limits } from "../../../src/support/limits.ts";
import { opened, useDirectory } from "./opened-file.ts";

useDirectory();

it("a file that is too large for memory is read again, without its repeated keys", async () => {
  const value = "x".repeat(limits.requests.valueBytes);
  const keys = Array.from({ length: 65 }, (_, at) => `k${at}`);
  const { records } = await opened(["k0", ...keys].map((key) => `{"key":"${key}","value":"${value}"}\n`).join(""));
  expect(records.map(({ name }) => name)).toEqual(keys);
});
