/** The library trusts what it sees of a signal's use only on a platform that hides no use. */
import { inspect } from "node:util";
import { expect, it, onTestFinished, vi } from "vitest";
import { makeWatchedController, probeForHiddenUse } from "../../../src/client/jobs/signal-use.ts";

it("[G9] Node hides no use of a signal", () => {
  expect(probeForHiddenUse()).toBe(false);
});

it("[G9] one function that uses a signal unseen is enough to hide a use", () => {
  const any = vi.spyOn(AbortSignal, "any").mockReturnValue(new AbortController().signal);
  onTestFinished(() => any.mockRestore());
  expect(probeForHiddenUse()).toBe(true);
});

it("[G9] a copy, a log and the abort itself are no use of a signal", () => {
  const used = vi.fn<() => void>();
  const controller = makeWatchedController(used);
  inspect([controller.signal, Object.assign({}, controller.signal)]);
  controller.abort();
  expect(used).not.toHaveBeenCalled();
  expect(controller.signal.aborted).toBe(true);
  expect(used).toHaveBeenCalled();
});
