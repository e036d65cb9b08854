import { shellWord } from "../support/text/shell.ts";

/** A path or a URL as one argument of a command that the user pastes into a shell. */
export function quoted(given: string): string {
  const path = given.startsWith("-") ? `./${given}` : given;
  const word = shellWord(path);
  return word !== path && process.platform === "win32" ? `"${path}"` : word;
}
