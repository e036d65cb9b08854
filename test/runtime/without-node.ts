/** Lets a test see the library as a Worker without Node.js compatibility does. */
import { onTestFinished, vi } from "vitest";

declare const process: { getBuiltinModule: (name: string) => unknown };

/** Hides the modules of the platform until the end of the test. */
export function hideBuiltinModules(): void {
  const modules = vi.spyOn(process, "getBuiltinModule").mockReturnValue(undefined);
  onTestFinished(() => modules.mockRestore());
}
