/** Validates the values of a launcher's flags. Each error is one sentence. Called before anything is created. */
import { isIP } from "node:net";
import { UsageError } from "../program/errors.ts";
import { limits } from "../support/limits.ts";
import type { Requested } from "./data-directory.ts";
import { checkRegions } from "./regions.ts";

export function readPort(flag: string, text: string | undefined, absent: number): number {
  if (text === undefined) return absent;
  const port = /^\d{1,5}$/.test(text) ? Number(text) : Number.NaN;
  if (!(port <= 65_535)) throw new UsageError(`${flag} must be a port from 0 to 65535, not "${text}"`);
  return port;
}

/**
 * Reads `--port` (of `synod start`) or `--base-port` (of `npm run cluster`). Each launcher accepts both flags.
 * @param flag the flag that this launcher documents.
 */
export function readFirstPort(
  flag: "port" | "base-port",
  values: Readonly<Partial<Record<"port" | "base-port", string>>>,
  absent: number,
): number {
  const other = flag === "port" ? "base-port" : "port";
  if (values[flag] !== undefined && values[other] !== undefined) {
    throw new UsageError(`--port and --base-port mean the same here: give one of them`);
  }
  return values[other] === undefined
    ? readPort(`--${flag}`, values[flag], absent)
    : readPort(`--${other}`, values[other], absent);
}

/** @returns whether health checks may connect to private networks. */
export function readChecks(text: string | undefined): boolean {
  if (text === undefined || text === "public" || text === "private") return text === "private";
  throw new UsageError(`--checks must be public or private, not "${text}"`);
}

/** Reads `--regions`, which has the form of `SYNOD_REGIONS`. */
export function readRegions(text: string | undefined): Requested {
  if (text === undefined) return {};
  const lists = text.toLowerCase().split(";");
  const [regions, ...earlier] = lists.map((list) => checkRegions(list.split(",").map((name) => name.trim())));
  if (earlier.length >= limits.regions.regionLists)
    throw new UsageError(`--regions has at most ${limits.regions.regionLists} lists`);
  return { regions, earlier };
}

export function readHost(text: string | undefined): string {
  if (text === undefined || text === "localhost") return "127.0.0.1";
  if (isIP(text) === 0) throw new UsageError(`--host must be an IP address, not "${text}"`);
  return text;
}

export function readPath(flag: string, text: string | undefined): string | undefined {
  if (text === "") throw new UsageError(`${flag} must not be empty`);
  return text;
}
