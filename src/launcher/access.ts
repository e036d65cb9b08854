/**
 * Decides whether a local Synod may start without a root token. A variable is easily lost, as in a new shell or a
 * rewritten service file. So a missing token opens only a server on loopback whose data has never had one.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { UsageError } from "../program/errors.ts";
import { writeFile } from "./files.ts";
import type { LauncherSettings } from "./settings.ts";
import { isLoopback } from "../support/names/loopback.ts";

type Environment = LauncherSettings["environment"];

/** This file in a data directory says that a server with a root token has used the data. */
const markFile = "needs-token";

export const hasRootToken = (environment: Environment): boolean => (environment?.["SYNOD_TOKEN"] ?? "").trim() !== "";

/** @param dataDir null for a temporary directory. @param host an IP address. @throws {UsageError} */
export function refuseAccidentalOpening(dataDir: string | null, host: string, environment: Environment): void {
  if (hasRootToken(environment) || environment?.["SYNOD_OPEN"]?.trim() === "true") return;
  const advice = "set SYNOD_TOKEN, or set SYNOD_OPEN=true to let every client read and write";
  if (!isLoopback(host)) throw new UsageError(`other machines can reach ${host}: ${advice}`);
  if (dataDir !== null && existsSync(join(dataDir, markFile))) {
    throw new UsageError(
      `a root token has protected the data in ${dataDir}: ${advice}. For a separate Synod, add --data DIR`,
    );
  }
}

/** Called before the server accepts its first request. @throws {LauncherError} */
export function noteRootToken(dataDir: string, environment: Environment): void {
  const mark = join(dataDir, markFile);
  if (!hasRootToken(environment) || existsSync(mark)) return;
  writeFile(
    mark,
    "While this file exists, Synod starts with this data only if SYNOD_TOKEN or SYNOD_OPEN=true is set.\n",
  );
}
