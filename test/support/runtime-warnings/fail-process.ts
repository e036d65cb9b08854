/** Imported by a script that starts servers: a warning of workerd makes the script exit with 1. */
import { RuntimeWarnings } from "./collector.ts";

const warnings = new RuntimeWarnings();

process.on("exit", () => {
  const message = warnings.take(process.argv[1] ?? "");
  warnings.close();
  if (message === null) return;
  console.error(`FAILED: ${message}`);
  process.exitCode = 1;
});
