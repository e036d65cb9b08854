/** Says that a list is filtered, so that a list without the names that the API token may not read does not look complete. */
import type { CurrentTokenJson } from "../../client/json-types.ts";
import { read } from "../../client/transport/reads.ts";
import { coversNamespace } from "../../tokens/rules.ts";
import { apiTokenOf } from "../flags.ts";
import { log } from "../../program/output.ts";
import { environmentOf, transportOf } from "./client.ts";

/** Logs one line if the token may not read all names of a kind. A failure is left to the request for the list. */
export async function noteFiltering(
  values: Parameters<typeof transportOf>[0],
  on: "locks" | "jobs" | "leases",
): Promise<void> {
  // The note is for a person. A script would pay a request for it, and may treat any standard error as a failure.
  if (!process.stderr.isTTY || apiTokenOf(process.env) === undefined) return;
  const self = await read<CurrentTokenJson>(transportOf(values), "/tokens/self", { timeoutMs: 2_000 }).catch(
    () => null,
  );
  if (self === null || self.root) return;
  if (on === "leases") return log("synod: this list is filtered: it has only the leases of this API token");
  const namespace = environmentOf(values)["SYNOD_NAMESPACE"] || "default";
  const rules = self.rules.filter(
    (rule) => rule.on === on && rule.may.includes("read") && coversNamespace(rule.ns, namespace),
  );
  if (rules.some(({ name, prefix }) => name === undefined && prefix === undefined)) return;
  const names = rules.map(({ name, prefix }) => name ?? `${prefix}*`);
  const reason = names.length === 0 ? `lacks ${on}:read` : `may read only ${names.join(", ")}`;
  log(`synod: this list is filtered: the API token ${reason}`);
}
