/** A temporary directory for a script. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** The directory is removed when the process ends. */
export function makeScratch(name: string): string {
  const scratch = mkdtempSync(join(tmpdir(), `synod-${name}-`));
  process.once("exit", () => rmSync(scratch, { recursive: true, force: true, maxRetries: 10 }));
  // Without a listener, a signal ends the process without the event "exit".
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.once(signal, () => process.exit(130));
  return scratch;
}
