import { onTestFinished, vi } from "vitest";
import { forgetWarnings } from "../../../src/client/errors/warning.ts";

/** @returns a function that lists the warnings since its last call, and lets the library repeat them. */
export function spyOnWarnings(): () => readonly string[] {
  const messages: string[] = [];
  const spy = vi.spyOn(console, "warn").mockImplementation((message: string) => void messages.push(message));
  onTestFinished(() => spy.mockRestore());
  forgetWarnings();
  return () => {
    forgetWarnings();
    return messages.splice(0);
  };
}
