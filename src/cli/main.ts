#!/usr/bin/env node
/** `synod`: the command line. Finds the command in the table, runs it, and prints errors in one line. */
import { fileURLToPath } from "node:url";
import { version } from "../support/version.ts";
import { columns, invoke, type Command } from "./command.ts";
import { loadCommand, loadCommands, loadGroups } from "./commands.ts";
import { explain, UsageError } from "../program/errors.ts";
import { log, outputFailure, print } from "../program/output.ts";
import { enableWatchdog, runWatchdog, watchdogArgument } from "../program/processes/watchdog.ts";

async function help(): Promise<string> {
  const lists = (await loadGroups()).map(({ title, commands }) => {
    const lines = columns(commands.map(({ name, usage, about }) => [`synod ${name} ${usage[0]}`, about]));
    return `${title}:\n${lines}`;
  });

  return `synod: coordination and time from Durable Objects.

${lists.join("\n\n")}

synod COMMAND --help says more. SYNOD_URL is the address of Synod, and SYNOD_TOKEN its API token.
`;
}

async function main([name, ...args]: readonly string[]): Promise<number> {
  if (name === "help" && args[0] !== undefined) return main([args[0], "-h"]);
  if (name === undefined || name === "--help" || name === "-h" || name === "help") {
    print(await help());
    return name === undefined ? 2 : 0;
  }
  if (name === "--version") {
    print(`${version}\n`);
    return 0;
  }
  if (name === watchdogArgument) return runWatchdog().then(() => 0);
  enableWatchdog(fileURLToPath(import.meta.url));

  const found = await loadCommand(name);
  if (found === undefined) {
    const advice = adviceFor(name, await loadCommands());
    throw new UsageError(`"${name}" is no command${advice} (see --help)`);
  }
  if (found.programAfter === "--" && !args.includes("--")) await refuseVerbOfPlural(name, args[0] ?? "");
  return invoke(found, args);
}

/** `synod lock` runs a program, so `synod lock list` is probably a mistake for `synod locks list`. */
async function refuseVerbOfPlural(name: string, verb: string): Promise<void> {
  const plural = await loadCommand(`${name}s`);
  if (plural?.verbs?.includes(verb) !== true) return;
  throw new UsageError(`synod ${name} runs a command: did you mean "synod ${plural.name} ${verb}"? (see --help)`);
}

function adviceFor(name: string, commands: readonly Command[]): string {
  if (name.startsWith("-")) return ": flags follow the command";
  const meant = commands.flatMap((one) => {
    if (one.verbs?.includes(name) === true) return [`${one.name} ${name}`];
    return [name.toLowerCase().replace(/s$/, ""), `${name}s`].includes(one.name) ? [one.name] : [];
  });
  // The shortest come first, because `synod get` most often means `synod kv get`.
  const shown = meant.toSorted((one, other) => one.length - other.length).slice(0, 3);
  return shown.length === 0 ? "" : `: did you mean ${shown.map((one) => `"synod ${one}"`).join(" or ")}?`;
}

process.once("beforeExit", () => {
  const failure = outputFailure();
  if (failure === undefined) return;
  log(`synod: standard output cannot be written: ${failure}`);
  process.exitCode = 1;
});

try {
  process.exitCode = await main(process.argv.slice(2));
} catch (error) {
  explain(error);
}
