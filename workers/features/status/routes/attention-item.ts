/** One item of the list of what needs attention. Pure. */
import * as v from "valibot";
import { about, base64Mark, fields, integer, named, type Json } from "../../../http/bodies/schemas.ts";

/** Worst first. */
export const severities = ["critical", "warning", "notice"] as const;

/** Items of one severity are listed in this order. */
export const kinds = [
  ...(["no-majority", "lost-region", "dead-jobs", "stalled-queue", "failing-jobs", "failed-runs"] as const),
  ...(["critical-service", "held-lock", "old-backup", "server", "unchecked"] as const),
] as const;

export const itemSchema = named(
  "AttentionItem",
  fields({
    kind: v.picklist(kinds),
    severity: about(
      "How serious the problem is. A `notice` only says that Synod did not check everything",
      v.picklist(severities),
    ),
    name: about(
      "The name of the queue, workflow, service, lock or region that has the problem",
      v.optional(v.string()),
    ),
    nameEncoding: base64Mark("name"),
    count: about(
      "How many things are affected. Depending on `kind`, these are jobs, failed attempts, failed runs, critical instances, or clients that wait for a lock",
      v.optional(integer),
    ),
    message: v.string(),
    command: about("The command line that shows the cause, or repairs it", v.string()),
  }),
);

export type Item = Json<typeof itemSchema>;

/** Adds a name as the last argument of a command line, so that a shell and `synod` both read it as text. */
export function withName(command: string, name: string): string {
  const quoted = /^[\w./:@-]+$/.test(name) ? name : `'${name.replaceAll("'", "'\\''")}'`;
  return `${command}${name.startsWith("-") ? " --" : ""} ${quoted}`;
}

/** As in "1 dead job" and "1,200 dead jobs". */
export const counted = (count: number, noun: string): string =>
  `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;

/** The whole number of the largest unit that fits twice, as in "90 s" and "3 h". */
export function durationText(ms: number): string {
  const units = Object.entries({ d: 86_400_000, h: 3_600_000, min: 60_000 });
  const [unit, size] = units.find(([, unitMs]) => ms >= 2 * unitMs) ?? ["s", 1000];
  return `${Math.floor(ms / size)} ${unit}`;
}
