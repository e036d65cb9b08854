/** The signals with which a user or the system asks a program to end. */
const stopSignals: readonly NodeJS.Signals[] = ["SIGINT", "SIGTERM", "SIGHUP"];

export async function untilStopSignal(): Promise<"stopped"> {
  return new Promise((resolve) => {
    for (const name of stopSignals) process.on(name, () => resolve("stopped"));
  });
}
