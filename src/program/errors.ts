/** Errors that are explained in one line, each with its exit code. Any other error is a bug, and is printed in full. */
import { log, printErrors } from "./output.ts";

export class CommandError extends Error {
  readonly exitCode: number = 1;
}

/** A wrong flag or value. The command has not started anything. */
export class UsageError extends CommandError {
  override readonly exitCode = 2;
}

/** Prints the error and sets the exit code. */
export function explain(error: unknown): void {
  if (!(error instanceof CommandError)) throw error;
  // `hasColors` follows NO_COLOR and TERM.
  const hasColours = process.stderr.isTTY && process.stderr.hasColors();
  if (hasColours) printErrors("\u001b[31msynod:\u001b[39m ");
  log(hasColours ? error.message : `synod: ${error.message}`);
  process.exitCode = error.exitCode;
}
