import { onTestFinished, vi } from "vitest";
import * as warning from "../../../src/client/errors/warning.ts";

/**
 * Collects the library's warnings before it drops repeated ones, because tests share their process.
 * @returns a function that lists the warnings since its last call.
 */
export function spyOnWarnings(): () => readonly string[] {
  const messages: string[] = [];
  const spy = vi.spyOn(warning, "warnOnce").mockImplementation((message) => void messages.push(message));
  onTestFinished(() => spy.mockRestore());
  return () => messages.splice(0);
}
