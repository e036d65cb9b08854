/** An object that restarts itself fails a test in workerd, although the test's own requests succeed. */
import { expect, it, onTestFinished, vi } from "vitest";
import { Store } from "../../src/store/store.ts";
import { freshNamespace, put, until } from "./api.ts";
import { takeRestarts } from "./restarts.ts";

it("notices a replica's restart, also while a mock takes the log", async () => {
  vi.spyOn(console, "error").mockReturnValue();
  vi.spyOn(Store.prototype, "apply").mockImplementationOnce(() => {
    throw new Error("a broken invariant");
  });
  onTestFinished(() => void vi.restoreAllMocks());

  const namespace = freshNamespace();
  await until("the key is written", async () => ((await put(`${namespace}/kv/a`, "1")).ok ? true : null));
  expect(takeRestarts()).toEqual([expect.stringMatching(/replica stops.*a broken invariant/)]);
});

it.each(["acceptor", "checker"])("notices the restart of the %s", (kind) => {
  vi.spyOn(console, "error").mockReturnValue();
  onTestFinished(() => void vi.restoreAllMocks());
  console.error(JSON.stringify({ message: `${kind} stops`, event: "stopped-timers" }));
  expect(takeRestarts()).toHaveLength(1);
});

it.fails("fails a test that does not take its restart", () => {
  vi.spyOn(console, "error").mockReturnValue();
  onTestFinished(() => void vi.restoreAllMocks());
  console.error(JSON.stringify({ message: "checker starts again" }));
});
