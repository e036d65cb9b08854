/**
 * `npm run suite -- services`: runs real Consul and DNS clients against Synod, and prints counts for each. Fails on any
 * wrong answer. Missing clients are listed and skipped. With `--mutants` a proxy makes one mistake at a time, and the run
 * fails unless a client detects it.
 *
 * The suite is known to pass with npm's `consul` 2.0.1, `python3-consul` 0.7.1, dig 9.18.49, kdig 3.2.6, curl 7.88.1,
 * haproxy 2.6.12 and Prometheus 2.34.0.
 */
import { parseArgs } from "node:util";
import { endLaunched } from "../../support/processes/launched.ts";
import { applications } from "../applications/all.ts";
import { endPrograms } from "./programs.ts";
import { outcomeOf, parts, type Outcome } from "./run.ts";
import { Fixture } from "./fixture.ts";
import { mutants } from "./mutants.ts";

const { values } = parseArgs({
  options: {
    short: { type: "boolean", default: false },
    only: { type: "string", default: "" },
    mutants: { type: "boolean", default: false },
  },
});
const say = (line: string): void => void process.stdout.write(`${line}\n`);

const columns = (cells: readonly (string | number)[]): string =>
  cells.map((cell, i) => (i === 0 ? String(cell).padEnd(22) : String(cell).padStart(12))).join("");

function tell({ client, operations, assertions, mismatches, seconds, skipped, notes }: Outcome): void {
  if (skipped !== null) return say(`${columns([client, "SKIPPED"])}  ${skipped}`);
  say(columns([client, operations, assertions, mismatches.length, seconds.toFixed(1)]));
  for (const note of notes) say(`  ${note}`);
  for (const mismatch of mismatches) say(`  MISMATCH ${mismatch}`);
}

let fixture = new Fixture();

async function stopped(): Promise<void> {
  await endPrograms();
  await fixture.end();
  endLaunched();
  process.exit(130);
}

async function clients(): Promise<void> {
  const all = values.short ? parts : [...parts, ...applications];
  const chosen = all.filter(({ client }) => client.includes(values.only));
  if (chosen.length === 0) throw new Error(`--only is part of one of: ${all.map(({ client }) => client).join(", ")}`);
  await fixture.begin();
  say(columns(["client", "operations", "assertions", "mismatches", "seconds"]));
  const outcomes: Outcome[] = [];
  for (const part of chosen) {
    const outcome = await outcomeOf(part, { fixture, long: !values.short });
    outcomes.push(outcome);
    tell(outcome);
  }
  const total = (count: (outcome: Outcome) => number): number => outcomes.reduce((sum, one) => sum + count(one), 0);
  const mismatches = total((one) => one.mismatches.length);
  say(columns(["all", total((one) => one.operations), total((one) => one.assertions), mismatches]));
  if (mismatches > 0) process.exitCode = 1;
}

async function mistakes(): Promise<void> {
  for (const mutant of mutants.filter(({ name }) => name.includes(values.only))) {
    const part = parts.find(({ client }) => client === mutant.client);
    if (part === undefined) throw new Error(`${mutant.name} names no client that could catch it`);
    fixture = new Fixture();
    await fixture.begin(0, mutant);
    const { mismatches, skipped } = await outcomeOf(part, { fixture, long: false, mutant });
    await fixture.end();
    const verdict = skipped === null ? (mismatches.length > 0 ? "caught" : "SURVIVED") : "SKIPPED";
    say(
      `${mutant.name.padEnd(30)} ${verdict.padEnd(9)} ${skipped ?? `by ${mutant.client}: ${mismatches[0]?.slice(0, 120) ?? ""}`}`,
    );
    if (verdict === "SURVIVED") process.exitCode = 1;
  }
}

for (const name of ["SIGINT", "SIGTERM"]) process.once(name, () => void stopped());
try {
  await (values.mutants ? mistakes() : clients());
} finally {
  await fixture.end();
  endLaunched();
}
