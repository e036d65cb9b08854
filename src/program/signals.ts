/** The signals with which a user or the system asks a program to end. */
export const endingSignals: readonly NodeJS.Signals[] = ["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT"];

/** Calls `listener` instead of ending the process. @returns a function that undoes this. */
export function onEndingSignals(listener: (name: NodeJS.Signals) => void): () => void {
  for (const name of endingSignals) process.on(name, listener);
  return () => endingSignals.forEach((name) => process.removeListener(name, listener));
}

export const untilStopSignal = async (): Promise<"stopped"> =>
  new Promise((resolve) => void onEndingSignals(() => resolve("stopped")));
