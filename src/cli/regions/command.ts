/** `synod regions`: shows and changes the regions of all namespaces, or of one. */
import { SynodError } from "../../client/index.ts";
import type { RegionsJson } from "../../client/json-types.ts";
import type { Transport } from "../../client/transport/transport.ts";
import { isLocationHint, locationHints } from "../../support/names/location-hints.ts";
import { systemNamespace } from "../../support/names/system-namespace.ts";
import { command } from "../command.ts";
import { connectionFlags, connectionNotes, explained, line, transportOf } from "../verbs/client.ts";
import { checkForm } from "../verbs/verbs.ts";
import { CommandError, UsageError } from "../../program/errors.ts";
import { readNumber } from "../flags.ts";
import { log, print } from "../../program/output.ts";
import { clearProgress, counted, showProgress } from "../progress.ts";
import { pages } from "../tokens/requests.ts";
import { changeSet, describeProgress, readSet, regionsAfter, type ChangeOptions, type Wanted } from "./change.ts";
import { skippedAsDeleted } from "../../support/text/deletion.ts";

const changeFlags = "[--force] [--skip-damaged] [--allow-shared-data-centre] [--wait SECONDS]";
const forms = [`replace REGION [--with REGION] ${changeFlags}`, `set A,B,C ${changeFlags}`] as const;

/** How many namespaces are changed at once. Few, because their new replicas may share one Worker's memory. */
const namespacesAtOnce = 4;

const unlisted =
  "A namespace that was last used with version 0.2.0 or earlier is not listed. Name each such one with --namespace.";

/** The state of a namespace when the command has ended. */
type Row = Omit<RegionsJson, "revision"> & { readonly namespace: string; readonly changed: boolean };

export const regions = command({
  name: "regions",
  about: "show or change the regions of the namespaces",
  usage: ["", ...forms],
  verbs: ["replace", "set"],
  words: [0, 2],
  flags: {
    with: { value: "REGION", about: "the region that takes its place (the same one)" },
    force: { about: "also replace acceptors that work" },
    "allow-shared-data-centre": { about: "accept two acceptors in one data centre" },
    "skip-damaged": { about: "pass a decision that is damaged in one region, and lost in another" },
    wait: { value: "SECONDS", about: "for each namespace to be copied (600)" },
    json: { about: "print one line of JSON for each namespace" },
    ...connectionFlags,
    namespace: { value: "NAME", about: "only this namespace (all of them)" },
  },
  notes: `After a region has lost its storage: synod regions replace REGION
Namespaces that need no change are skipped, so you can run the command again.
It needs the root token. With --namespace, an API token with the permission operator:regions is enough.
${connectionNotes}`,
  async run(invocation) {
    const { values, switches, words } = invocation;
    checkForm("regions", forms, { ...invocation, words: words.length === 0 ? [""] : words });
    const wanted = wantedBy(words, values.with, switches.has("force"));
    const options = {
      allowSharedDataCentre: switches.has("allow-shared-data-centre"),
      skipDamaged: switches.has("skip-damaged"),
      waitMs: 1000 * (readNumber("--wait", values.wait) ?? 600),
    };
    const { namespace: only } = values;
    const { names, failure } =
      only === undefined ? await allNamespaces(transportOf(values)) : { names: [only], failure: null };
    if (failure !== null)
      log(`synod: cannot list the namespaces, so only ${names.join(", ")} follow: ${failure.message}`);
    const [rows, errors]: [Row[], CommandError[]] = [[], []];
    const report = (text: string): void => showProgress(`${rows.length + errors.length} of ${names.length}: ${text}`);
    await forEach(names, async (namespace) => {
      try {
        report(namespace);
        const onProgress: ChangeOptions["onProgress"] = (one) => report(`${namespace}: ${describeProgress(one)}`);
        const transport = transportOf({ ...values, namespace });
        const row = await explained(async () => handle(transport, namespace, wanted, { ...options, onProgress }));
        rows.push(row);
        clearProgress();
        if (switches.has("json")) print(line(row));
        else if (row.epoch !== null || only !== undefined) print(describe(row));
      } catch (error) {
        if (!(error instanceof CommandError)) throw error;
        clearProgress();
        if (only === undefined && SynodError.is(error.cause, "namespace-deleted"))
          return log(`synod: ${skippedAsDeleted(namespace)}`);
        errors.push(error);
        log(`synod: ${namespace}: ${error.message}`);
      }
    });
    const isAll = only === undefined && failure === null;
    if (wanted !== null) for (const text of summaryOf(wanted, rows, errors, isAll)) log(text);
    return Math.max(failure?.exitCode ?? 0, ...errors.map(({ exitCode }) => exitCode));
  },
});

function wantedBy([verb, names = ""]: readonly string[], by: string | undefined, force: boolean): Wanted | null {
  if (verb === undefined) return null;
  if (verb === "replace") {
    const region = oneRegion("REGION", names);
    return { type: "replace", region, by: by === undefined ? region : oneRegion("--with", by), force };
  }
  const wanted = names.split(",").map((name) => oneRegion("the new set", name));
  const twice = wanted.find((region, at) => wanted.indexOf(region) !== at);
  if (twice !== undefined) throw new UsageError(`region "${twice}" is named twice`);
  if (wanted.length !== 3 && wanted.length !== 5)
    throw new UsageError(`a set has 3 or 5 regions, not ${wanted.length}`);
  return { type: "set", regions: wanted, force };
}

function oneRegion(what: string, text: string): string {
  const region = text.trim().toLowerCase();
  if (isLocationHint(region)) return region;
  throw new UsageError(`${what}: unknown region "${text}": choose from ${locationHints.join(", ")}`);
}

/**
 * Lists the namespaces. The system, default and current namespaces are always added, because the list may lack
 * namespaces whose data is older than the list. They are returned even if the list cannot be read, because the system
 * namespace, which holds the list, may itself need the repair.
 */
async function allNamespaces(
  transport: Transport,
): Promise<{ names: readonly string[]; failure: CommandError | null }> {
  const names = new Set([systemNamespace, "default", process.env["SYNOD_NAMESPACE"] || "default"]);
  try {
    await explained(async () => {
      for await (const { name } of pages<{ readonly name: string }>(transport, "namespaces")) names.add(name);
    });
    return { names: [...names], failure: null };
  } catch (error) {
    if (!(error instanceof CommandError) || error instanceof UsageError) throw error;
    return { names: [...names], failure: error };
  }
}

async function forEach(names: readonly string[], work: (name: string) => Promise<void>): Promise<void> {
  const next = names.values();
  const worker = async (): Promise<void> => {
    for (const name of next) await work(name);
  };
  await Promise.all(Array.from({ length: namespacesAtOnce }, worker));
}

class LostMajority extends CommandError {}

async function handle(
  transport: Transport,
  namespace: string,
  wanted: Wanted | null,
  options: ChangeOptions,
): Promise<Row> {
  const before = await readSet(transport);
  const next = wanted === null ? null : regionsAfter(before, wanted);
  if (next !== null && 2 * before.lost.length > before.regions.length)
    throw new LostMajority(notesOf(before).join("; "));
  if (before.epoch !== null && next !== null) await changeSet(transport, before.epoch, next, options);
  const { revision: _, ...set } = next === null ? before : await readSet(transport);
  return { namespace, changed: next !== null, ...set };
}

type State = Pick<Row, "regions" | "lost" | "silent" | "change">;

/** G42: a region that does not answer may still have its data. */
function majorityNotes({ regions: names, lost, silent }: State): readonly string[] {
  if (2 * lost.length > names.length) return [`the majority is lost: run synod recover DIR`];
  if (2 * (lost.length + silent.length) <= names.length) return [];
  return ["no majority answers in time: reduce the load, or bring a region back"];
}

function notesOf(state: State): readonly string[] {
  const { lost, silent, change } = state;
  return [
    ...lost.map((region) => `${region} has lost its data`),
    ...silent.map((region) => `${region} does not answer`),
    ...(change === null ? [] : [`the change from ${change.from.join(",")} waits for ${change.waitingFor.join(", ")}`]),
    ...majorityNotes(state),
  ];
}

function describe(row: Row): string {
  const { namespace, changed, epoch, regions: names } = row;
  if (epoch === null) return `${namespace}: nothing was ever written\n`;
  return `${namespace}: ${[`${changed ? "now " : ""}${names.join(",")}`, `epoch ${epoch}`, ...notesOf(row)].join("; ")}\n`;
}

function summaryOf(
  wanted: Wanted,
  rows: readonly Row[],
  errors: readonly CommandError[],
  isAll: boolean,
): readonly string[] {
  const failures = errors.length;
  const next = errors.some((error) => error instanceof LostMajority || SynodError.is(error.cause, "awaits-restore"))
    ? "Regions cannot be changed without a majority: see synod recover --help"
    : "Run the command again";
  const changed = rows.filter((row) => row.changed).length;
  const failed = failures === 0 ? "" : `; ${counted(failures, "namespace")} failed. ${next}`;
  const sets = new Set(rows.flatMap((row) => (row.epoch === null ? [] : [row.regions.toSorted().join()])));
  const [[set], { configured = [] } = {}] = [[...sets], rows[0]];
  const isOutdated = isAll && failures === 0 && sets.size === 1 && set !== configured[0]?.toSorted().join();
  const advice = `New namespaces still begin in ${configured[0]?.join()}. Deploy with SYNOD_REGIONS = "${[set, ...configured].join(";")}"`;
  const isAbsent =
    wanted.type === "replace" && changed + failures === 0 && !rows.some((row) => row.regions.includes(wanted.region));
  return [
    `Changed ${counted(changed, "namespace")}${failed}.`,
    ...(isAbsent ? [`${wanted.region} is not a region of any of them.`] : []),
    ...(isAll ? [unlisted] : []),
    ...(isOutdated ? [advice] : []),
  ];
}
