/**
 * `npm run trouble` writes `table.md` again.
 * `npm run trouble -- --release 0.14.0` prints the cells in which that release's library differs from the current one.
 * Both libraries talk to the current server.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { checkoutOf } from "../../releases/recorded/checkout.ts";
import { released } from "../../releases/recorded/versions.ts";
import type { Library } from "./call.ts";
import { calls } from "./calls.ts";
import { cellText, currentLibrary, measureRow, measureRows, tableFile, tableText, type Row } from "./table.ts";

async function libraryOf(version: string): Promise<Library> {
  const release = released.find((one) => one === version);
  if (release === undefined) throw new Error(`--release must be one of ${released.join(", ")}`);

  const folder = join(await checkoutOf(release), "src/client");
  const load = async (file: string): Promise<Library> =>
    (await import(pathToFileURL(join(folder, file)).href)) as Library;
  return { Synod: (await load("index.ts")).Synod, Pipeline: (await load("pipeline.ts")).Pipeline };
}

function differences(before: Row, now: Row): readonly string[] {
  return now.entries.flatMap(({ fault, ending, cell }, at) => {
    const [oldText, newText] = [cellText(before.entries[at]?.cell ?? null), cellText(cell)];
    return oldText === newText ? [] : [`  ${`${fault}, ${ending}:`.padEnd(16)}${oldText.padEnd(50)} -> ${newText}`];
  });
}

async function compareWith(library: Library): Promise<void> {
  for (const call of calls) {
    // A release may lack what the set-up needs.
    const before = await measureRow(library, call).catch((error: unknown) => error as Error);
    const now = await measureRow(currentLibrary, call);

    const lines =
      before instanceof Error ? [`  not in the release: ${String(before.cause)}`] : differences(before, now);
    if (lines.length > 0) console.log([call.title, ...lines].join("\n"));
  }
}

const { release } = parseArgs({ options: { release: { type: "string" } } }).values;
if (release === undefined) writeFileSync(tableFile, tableText(await measureRows(currentLibrary, calls)));
else await compareWith(await libraryOf(release));
