/** `synod namespace delete`: asks for confirmation, and repeats the request until all data is erased. */
import { setTimeout as pause } from "node:timers/promises";
import { SynodError } from "../../client/index.ts";
import type { TokenJson } from "../../client/json-types.ts";
import { backOff, type Transport } from "../../client/transport/transport.ts";
import { CommandError } from "../../program/errors.ts";
import { log, print } from "../../program/output.ts";
import { command } from "../command.ts";
import { readNamespace, readNumber } from "../flags.ts";
import { askLine } from "../input.ts";
import { pages } from "../tokens/requests.ts";
import {
  connectionFlags,
  connectionNotes,
  deploymentTransportOf,
  environmentOf,
  explained,
  line,
} from "../verbs/client.ts";

/** One request erases all objects, one after the other. So it gets this much more time than other requests, in ms. */
const erasingMs = 60_000;

export const namespace = command({
  name: "namespace",
  about: "erase a namespace for good",
  usage: ["delete NAME"],
  verbs: ["delete"],
  words: [2, 2],
  flags: {
    yes: { about: "do not ask for the name again" },
    wait: { value: "SECONDS", about: "for regions that fail during the deletion (600)" },
    json: { about: "print the result as JSON" },
    url: connectionFlags.url,
    timeout: connectionFlags.timeout,
  },
  notes: `Stop the namespace's clients first. Its name can never be used again. Backups and API tokens stay.
After an interruption, run it again. It needs the root token, and ignores SYNOD_NAMESPACE.
${connectionNotes}`,
  run: async ({ values, switches, words }) =>
    explained(async () => {
      const name = readNamespace("NAME", words[1] ?? "");
      const waitMs = 1000 * (readNumber("--wait", values.wait) ?? 600);
      const transport = deploymentTransportOf(values);
      log(`This erases all data of the namespace ${name} at ${environmentOf(values)["SYNOD_URL"]}`);
      if (!switches.has("yes")) await confirm(name);
      await erase(transport, name, waitMs);
      const tokens = await tokensNaming(transport, name);
      print(switches.has("json") ? line({ namespace: name, state: "deleted", tokens }) : describe(name, tokens ?? []));
      return 0;
    }),
});

async function confirm(name: string): Promise<void> {
  log("The name can never be used again. Stop the namespace's clients first.");
  if ((await askLine("Type the name to delete it: ")) === name) return;
  throw new CommandError("the name was not confirmed, so nothing was deleted. --yes deletes without asking");
}

async function erase(transport: Transport, name: string, waitMs: number): Promise<void> {
  const until = performance.now() + waitMs;
  const request = {
    method: "DELETE",
    path: `/namespaces/${name}?confirm=${name}`,
    repeatable: "same-effect",
    waitMs: erasingMs,
    timeoutMs: transport.timeoutMs + erasingMs,
    finalIfNotApplied: ["no-quorum"],
  } as const;
  /** What the last response has named. Null until the deletion is known to have begun. */
  let missing: string | null = null;
  try {
    for (let attempt = 0; ; attempt += 1) {
      const { status, json } = await transport.send(request);
      if (status === 200) return;
      const names = (json as { readonly waitingFor: readonly string[] }).waitingFor.join(", ");
      if (names !== missing) log(`synod: the deletion has begun, and waits for ${names}`);
      missing = names;
      if (performance.now() >= until) throw new SynodError("deadline", `the deletion still waits for ${names}`);
      await pause(backOff(attempt));
    }
  } catch (error) {
    if (missing !== null || (SynodError.is(error) && error.outcome === "unknown"))
      log(`synod: ${name} may be partly deleted. Run this command again`);
    throw error;
  }
}

/** @returns null if the API tokens cannot be read. That is no failure, because the namespace is deleted by then. */
async function tokensNaming(transport: Transport, name: string): Promise<readonly string[] | null> {
  const names: string[] = [];
  try {
    for await (const token of pages<TokenJson>(transport, "tokens"))
      if (token.rules.some(({ ns }) => ns === name)) names.push(token.name);
    return names;
  } catch (error) {
    if (!SynodError.is(error)) throw error;
    log(`synod: the API tokens cannot be read (${error.code}). Find those of ${name} with synod token list`);
    return null;
  }
}

function describe(name: string, tokens: readonly string[]): string {
  const lines = [
    `Deleted the namespace ${name}.`,
    `Its scheduled backups expire as usual. In your own directories, its backups stay in the folder ${name}.`,
    "Make a new backup, so that a recovery knows of the deletion.",
  ];
  if (tokens.length > 0) lines.push(`These API tokens name it, and stay until you revoke them: ${tokens.join(", ")}`);
  return `${lines.join("\n")}\n`;
}
