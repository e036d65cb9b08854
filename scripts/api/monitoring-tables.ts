/** The manual's tables of alerts, of the series of `/metrics`, and of the kinds of items of `/attention`. */
import { readFileSync } from "node:fs";
import type { Family } from "../../workers/features/metrics/routes/exposition.ts";
import { kindMeanings } from "../../workers/features/status/routes/attention-item.ts";
import { code } from "./library/text.ts";

/** The first row has the titles. */
type Table = readonly (readonly string[])[];

/** The path is a variable so that the compiler skips the import: the types of Node and of Workers conflict. */
const familiesModule: string = "../../workers/features/metrics/routes/families.ts";
const { familiesOf } = (await import(familiesModule)) as {
  readonly familiesOf: (status: object, queues: null, now: number) => readonly Family[];
};

/** The series with their `HELP` lines. @param subjects selects series by the word after `synod_`. */
export function seriesTable(subjects: readonly string[]): Table {
  const withoutRegions = { set: {}, acceptors: [], replicas: [], clocks: [], storage: null, backup: null };
  const rows = familiesOf(withoutRegions, null, 0)
    .filter(({ name }) => subjects.includes(name.split("_")[1] ?? ""))
    .map(({ name, type, help }) => [code(type === "counter" ? `${name}_total` : name), help]);
  return [["Series", "Meaning"], ...rows];
}

export const attentionTable = (): Table => [
  ["`kind`", "The item is listed if"],
  ...Object.entries(kindMeanings).map(([kind, meaning]) => [code(kind), meaning]),
];

/** @param rule its text in `alerts.yml`, from its name on. @throws {Error} if the rule has no summary. */
function alertRow(rule: string): readonly string[] {
  const [name = ""] = rule.split("\n");
  const find = (pattern: RegExp): string | undefined => pattern.exec(rule)?.[1];
  const summary = find(/^ +summary: "(.*)"$/m);
  if (summary === undefined) throw new Error(`monitoring/alerts.yml: ${name} needs a summary in double quotes`);
  return [
    rule.includes("severity: critical") ? `**${code(name)}**` : code(name),
    find(/^ +for: (\w+)$/m)
      ?.replace(/m$/, " min")
      .replace(/h$/, " h") ?? "at once",
    // A summary's further sentences give advice, which the last column has too.
    summary
      .replace(/(?<=\.) .*/, "")
      .replaceAll(/\{\{ \$labels\.(\w+) \}\}/g, (_, label: string) => label.toUpperCase()),
    find(/^ +# Remedy: (.*)$/m) ?? "",
  ];
}

export function alertsTable(): Table {
  const rules = readFileSync(new URL("../../monitoring/alerts.yml", import.meta.url), "utf8").split("- alert: ");
  return [["Alert", "Fires after", "Cause", "What to do"], ...rules.slice(1).map(alertRow)];
}
