/** What needs attention in the response of `/status`: a lost majority, a silent region, an old backup, and its warnings. Pure. */
import { limits } from "../../../../src/support/limits.ts";
import { durationText } from "../../../../src/support/text/attention.ts";
import { withNamespace, type Warning, type WarningKind } from "../../../../src/support/text/warnings.ts";
import type { Item } from "./attention-item.ts";
import type { StatusJson } from "./schema.ts";
import { hasMajority } from "./summary.ts";

type Status = Pick<StatusJson, "namespace" | "set" | "acceptors" | "replicas" | "backup" | "warningDetails">;

/** For a token that may not read the status. It learns this much from each failed request. */
export const noMajority: Item = {
  kind: "no-majority",
  severity: "critical",
  stopsWrites: true,
  message: "no majority of the regions answers, so writes fail. An operator's API token shows which regions are lost",
  command: "synod status",
};

/** What a silent region means for writes. Null if writes fail for a reason that has its own item. */
function effectOnWrites(status: Status): string | null {
  const { set, warningDetails } = status;
  if (!hasMajority(status)) return null;
  if (set.epoch === null) return "The first write of a namespace needs all regions";
  if (warningDetails.some(({ stopsWrites }) => stopsWrites)) return null;
  const voters = set.regions.filter((region) => !set.silent.includes(region) && !set.lost.includes(region));
  return `Writes go on with ${new Intl.ListFormat("en-GB").format(voters)}`;
}

/** The one item that stands for all warnings that a region's silence causes. */
function silentItem(name: string, status: Status): Item {
  const isBehind = status.warningDetails.some(({ kind, region }) => kind === "missed-decisions" && region === name);
  const notes = [
    effectOnWrites(status),
    isBehind ? `${name} has missed decisions, and catches up by itself when it returns` : null,
  ].filter((sentence) => sentence !== null);
  const message = [`${name} does not answer`, ...notes].join(". ");
  const command = withNamespace("synod status", status.namespace);
  return { kind: "lost-region", severity: "warning", name, notes, message, command };
}

export function serverItems(status: Status): readonly Item[] {
  const { namespace, acceptors, replicas, backup, warningDetails } = status;
  const silent = acceptors
    .filter(({ reachable }, at) => !reachable && replicas[at]?.reachable === false)
    .map(({ region }) => region);
  const ofRegions = silent.map((name) => silentItem(name, status));
  const isOfSilence = ({ kind, region }: Warning): boolean =>
    (kind === "silent" || kind === "missed-decisions") && silent.some((name) => name === region);
  const ofWarnings = warningDetails.filter((one) => !isOfSilence(one)).map(warningItem);
  // `/status` warns only of an overdue schedule, so that monitors stay quiet about a backup that was made by hand.
  const last = backup?.last;
  if (last?.by !== "command" || last.ageMs <= limits.backup.overdueBackupMs) return [...ofRegions, ...ofWarnings];
  const message = `the last backup was made ${durationText(last.ageMs)} ago`;
  const command = withNamespace("synod backup DIR", namespace);
  return [...ofRegions, { kind: "old-backup", severity: "warning", message, command }, ...ofWarnings];
}

/** All other warnings share the kind `server`, because programs may have a table of all kinds of items. */
const itemKinds: Partial<Record<WarningKind, Item["kind"]>> = {
  "no-majority": "no-majority",
  "lost-majority": "no-majority",
  "system-outage": "no-majority",
  backup: "old-backup",
};

export function warningItem({ kind, severity, stopsWrites, command, ...warning }: Warning): Item {
  const message = warning.message.replaceAll("`", '"');
  return {
    kind: itemKinds[kind] ?? "server",
    severity,
    ...(stopsWrites && { stopsWrites }),
    warningKind: kind,
    ...(kind === "missed-decisions" && { notes: [message] }),
    message,
    command,
  };
}
