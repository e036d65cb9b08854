/** The error class of the client. */

import { expect, it } from "vitest";
import { SynodError } from "../../../src/client/error.ts";

it("recognizes the errors of another copy of the package, and nothing else", async () => {
  const { href } = new URL("../../../src/client/error.ts?copy", import.meta.url);
  const copy = (await import(href)) as { readonly SynodError: typeof SynodError };
  expect(copy.SynodError).not.toBe(SynodError);
  const error = new copy.SynodError("network", "gone");
  expect(error).toBeInstanceOf(SynodError);
  class Own extends SynodError {}
  expect([error instanceof Own, new Own("closed", "") instanceof Own]).toEqual([false, true]);
  expect(new Error("network")).not.toBeInstanceOf(SynodError);
  expect(SynodError.is(error)).toBe(true);
  expect(SynodError.is(error, "network")).toBe(true);
  expect(SynodError.is(error, "closed")).toBe(false);
  const others = [null, "network", new Error("network"), { code: "network" }, Object.create(error) as object];
  expect(others.filter((one) => SynodError.is(one))).toEqual([]);
});
