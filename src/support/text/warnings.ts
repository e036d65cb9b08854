/** Tells the warnings of `/status` under which writes fail from those that can wait. Pure. */
import { warningPhrases } from "./phrases.ts";

export function stopsWrites(warning: string): boolean {
  const { accountLimit, fullDisk, refused, closed, backup, wrongList, setBack } = warningPhrases;
  // The warning about a failed backup quotes an error of the past.
  if (warning.includes(backup)) return false;
  return [accountLimit, fullDisk, refused, closed, wrongList, setBack].some((phrase) => warning.includes(phrase));
}
