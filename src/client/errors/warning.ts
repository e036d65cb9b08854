/** Warns of probable mistakes that the library does not refuse, and of failures in the background. */

/** The most warnings that are printed and remembered. Limited, because each name of the user can make a new message. */
const mostWarnings = 300;
const printed = new Set<string>();

/** Prints one message for each subject in the life of the process. */
export function warnOnce(message: string, subject = message): void {
  if (printed.has(subject) || printed.size === mostWarnings) return;
  printed.add(subject);
  console.warn(`synod: ${message}`);
}

/** For tests, which share their process. */
export function forgetWarnings(): void {
  printed.clear();
  warnedAt.clear();
}

const quietMs = 60_000;
/** When each subject was last warned of, by `Date.now()`. */
const warnedAt = new Map<string, number>();

/** Reports a failure in the background, which no caller sees. Prints at most one line a minute for each subject. */
export function warnOfFailure(subject: string, error: unknown): void {
  const now = Date.now();
  for (const [other, at] of warnedAt) if (Math.abs(now - at) >= quietMs) warnedAt.delete(other);
  if (warnedAt.has(subject) || warnedAt.size === mostWarnings) return;
  warnedAt.set(subject, now);
  console.warn(`synod: ${subject}: ${error instanceof Error ? error.message : String(error)}`);
}
