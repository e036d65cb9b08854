/** A path or a URL as one argument of a command that the user pastes into a shell. */
export function quoted(given: string): string {
  const path = given.startsWith("-") ? `./${given}` : given;
  if (/^[\w./-]+$/.test(path)) return path;
  return process.platform === "win32" ? `"${path}"` : `'${path.replaceAll("'", String.raw`'\''`)}'`;
}
