/** Asks a deployment for the regions that have clocks. */
import { CommandError } from "../program/errors.ts";
import { getJson } from "../program/deployment.ts";

/** @throws {CommandError} if the deployment names no regions. */
export async function fetchRegions(from: string, token: string | undefined): Promise<readonly string[]> {
  const response = await getJson(from, "/time/regions", token);
  const list = typeof response === "object" && response !== null && "regions" in response ? response.regions : [];
  const entries: readonly unknown[] = Array.isArray(list) ? list : [];
  const names = entries.flatMap((entry) => {
    const name = typeof entry === "object" && entry !== null && "region" in entry ? entry.region : undefined;
    return typeof name === "string" ? [name] : [];
  });
  if (names.length === 0) throw new CommandError(`${from} names no regions`);
  return names;
}
