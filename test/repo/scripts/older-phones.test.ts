/** The library's stand-in for `AbortSignal.any`, on a platform that lacks the function. */
import { expect, it, onTestFinished, vi } from "vitest";
import { "AbortSignal.any" as anySignal } from "../../../scripts/package/older-phones.ts";

it.each(["before", "after"])("takes the reason of a signal that aborts %s the call", (moment) => {
  const [idle, leaving] = [new AbortController(), new AbortController()];
  vi.stubGlobal("AbortSignal", {});
  onTestFinished(() => void vi.unstubAllGlobals());

  if (moment === "before") leaving.abort("left");
  const signal = anySignal([idle.signal, leaving.signal]);
  expect(signal.aborted).toBe(moment === "before");
  leaving.abort("left");
  expect(signal.reason).toBe("left");
});
