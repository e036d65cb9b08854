/** What needs attention in the response of `/status`: a lost majority or region, an old backup, and its warnings. Pure. */
import { limits } from "../../../../src/support/limits.ts";
import { durationText, type Item } from "./attention-item.ts";
import type { StatusJson } from "./schema.ts";
import { warningPhrases } from "../../../../src/support/text/phrases.ts";

type Status = Pick<StatusJson, "set" | "acceptors" | "replicas" | "backup" | "warnings">;

/** Most warnings that have a repair name its command. `synod doctor` examines the others. */
const commandIn = (warning: string): string => /`(synod [^`]+)`/.exec(warning)?.[1] ?? "synod doctor";

export const hasMajority = ({ set }: Pick<Status, "set">): boolean =>
  set === undefined || 2 * (set.lost.length + set.silent.length) <= set.regions.length;

/** For a token that may not read the status. It learns this much from each failed request. */
export const noMajority: Item = {
  kind: "no-majority",
  severity: "critical",
  message: "no majority of the regions answers, so writes fail. An operator's API token shows which regions are lost",
  command: "synod status",
};

export function serverItems({ acceptors, replicas, backup, warnings }: Status): readonly Item[] {
  const lost = acceptors
    .filter(({ reachable }, at) => !reachable && replicas[at]?.reachable === false)
    .map(({ region }) => region);
  const ofRegions = lost.map((name): Item => {
    const message = `the acceptor and the replica in ${name} do not answer`;
    return { kind: "lost-region", severity: "warning", name, message, command: "synod regions" };
  });
  const ofWarnings = warnings
    .filter((warning) => !lost.some((region) => warning.endsWith(` in ${region} ${warningPhrases.silent}`)))
    .map(warningItem);
  // `/status` warns only of an overdue schedule, so that monitors stay quiet about a backup that was made by hand.
  const last = backup?.last;
  if (last?.by !== "command" || last.ageMs <= limits.backup.overdueBackupMs) return [...ofRegions, ...ofWarnings];
  const message = `the last backup was made ${durationText(last.ageMs)} ago`;
  const old: Item = { kind: "old-backup", severity: "warning", message, command: "synod backup DIR" };
  return [...ofRegions, old, ...ofWarnings];
}

function warningItem(warning: string): Item {
  const message = warning.replaceAll("`", '"');
  if (warning.includes(warningPhrases.noMajority) || warning.includes(warningPhrases.lostMajority))
    return { kind: "no-majority", severity: "critical", message, command: commandIn(warning) };
  if (warning.includes(warningPhrases.backup))
    return { kind: "old-backup", severity: "warning", message, command: "synod backup DIR" };
  const command = warning.includes(warningPhrases.quota) ? "synod quota" : commandIn(warning);
  return { kind: "server", severity: "warning", message, command };
}
