/** What needs attention in the response of `/status`: a lost majority, a silent region, an old backup, and its warnings. Pure. */
import { limits } from "../../../../src/support/limits.ts";
import { durationText, type Item } from "./attention-item.ts";
import type { StatusJson } from "./schema.ts";
import { mostAdvanced } from "./summary.ts";
import { warningPhrases } from "../../../../src/support/text/phrases.ts";

type Status = Pick<StatusJson, "set" | "acceptors" | "replicas" | "backup" | "warnings"> &
  Partial<Pick<StatusJson, "storage">>;

/** Most warnings that have a repair name its command. For the others, `synod status` shows the state of each region. */
export const commandIn = (warning: string): string => /`(synod [^`]+)`/.exec(warning)?.[1] ?? "synod status";

export const hasMajority = ({ set }: Pick<Status, "set">): boolean =>
  2 * (set.lost.length + set.silent.length) <= set.regions.length;

/** For a token that may not read the status. It learns this much from each failed request. */
export const noMajority: Item = {
  kind: "no-majority",
  severity: "critical",
  message: "no majority of the regions answers, so writes fail. An operator's API token shows which regions are lost",
  command: "synod status",
};

/** What a silent region means for writes. Null if writes fail for a reason that has its own item. */
function effectOnWrites(status: Status): string | null {
  const { set, replicas, storage } = status;
  if (!hasMajority(status)) return null;
  if (set.epoch === null) return "The first write of a namespace needs all regions";
  const serving = mostAdvanced(replicas);
  if (serving === undefined || serving.closed === true || storage?.state === "exceeded") return null;
  const voters = set.regions.filter((region) => !set.silent.includes(region) && !set.lost.includes(region));
  return `Writes go on with ${new Intl.ListFormat("en-GB").format(voters)}`;
}

const saysSilent = (warning: string, region: string): boolean =>
  warning.endsWith(` in ${region} ${warningPhrases.silent}`);

const saysBehind = (warning: string, region: string): boolean =>
  warning.startsWith(`${region} ${warningPhrases.behind}`);

/** The one item that stands for all warnings that a region's silence causes. */
function silentItem(name: string, status: Status): Item {
  const isBehind = status.warnings.some((warning) => saysBehind(warning, name));
  const sentences = [
    `${name} ${warningPhrases.silent}`,
    effectOnWrites(status),
    isBehind ? `${name} ${warningPhrases.behind}, and catches up by itself when it returns` : null,
  ];
  const message = sentences.filter((sentence) => sentence !== null).join(". ");
  return { kind: "lost-region", severity: "warning", name, message, command: "synod status" };
}

export function serverItems(status: Status): readonly Item[] {
  const { acceptors, replicas, backup, warnings } = status;
  const silent = acceptors
    .filter(({ reachable }, at) => !reachable && replicas[at]?.reachable === false)
    .map(({ region }) => region);
  const ofRegions = silent.map((name) => silentItem(name, status));
  const ofWarnings = warnings
    .filter((warning) => !silent.some((region) => saysSilent(warning, region) || saysBehind(warning, region)))
    .map(warningItem);
  // `/status` warns only of an overdue schedule, so that monitors stay quiet about a backup that was made by hand.
  const last = backup?.last;
  if (last?.by !== "command" || last.ageMs <= limits.backup.overdueBackupMs) return [...ofRegions, ...ofWarnings];
  const message = `the last backup was made ${durationText(last.ageMs)} ago`;
  const old: Item = { kind: "old-backup", severity: "warning", message, command: "synod backup DIR" };
  return [...ofRegions, old, ...ofWarnings];
}

export function warningItem(warning: string): Item {
  const message = warning.replaceAll("`", '"');
  if (warning.includes(warningPhrases.noMajority) || warning.includes(warningPhrases.lostMajority))
    return { kind: "no-majority", severity: "critical", message, command: commandIn(warning) };
  if (warning.startsWith(warningPhrases.wrongList))
    return { kind: "server", severity: "critical", message, command: "synod doctor" };
  if (warning.includes(warningPhrases.backup))
    return { kind: "old-backup", severity: "warning", message, command: "synod backup DIR" };
  const command = warning.includes(warningPhrases.quota) ? "synod quota" : commandIn(warning);
  return { kind: "server", severity: "warning", message, command };
}
