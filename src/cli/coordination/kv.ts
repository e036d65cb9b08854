/** `synod kv`: reads, writes and lists keys. Values pass through unchanged. */
import type { Condition } from "../../client/index.ts";
import { limits } from "../../support/limits.ts";
import { command } from "../command.ts";
import type { Invocation } from "../command.ts";
import { CommandError, UsageError } from "../errors.ts";
import { readInput } from "../input.ts";
import { print } from "../output.ts";
import { clientOf, connectionFlags, connectionNotes, explained, line, entryToJson } from "./client.ts";

const flags = {
  if: {
    value: "CONDITION",
    about: "for put and delete: absent, present, or the revision that last changed the key",
    offers: ["absent", "present"],
  },
  json: { about: "print JSON, with revisions" },
  ...connectionFlags,
};

export const kv = command({
  name: "kv",
  about: "read and write keys",
  usage: [
    "get|put|delete|list",
    "get KEY           prints the value as it is; exit code 1 if the key does not exist",
    "put KEY [VALUE]   without VALUE: from standard input. Write -- before a value such as -1",
    "delete KEY        exit code 1 if the key did not exist",
    "list [PREFIX]     one key in each line",
  ],
  verbs: ["get", "put", "delete", "list"],
  words: [1, 3],
  flags,
  notes: `Inside synod lock and synod elect, put and delete are refused when the lock is lost.\n${connectionNotes}`,
  run,
});

async function run({ values, switches, words: [verb, key, value] }: Invocation<keyof typeof flags>): Promise<number> {
  if (verb !== "put" && value !== undefined) throw new UsageError(`"${value}" is one argument too many (see --help)`);
  const isJson = switches.has("json");
  const isWriting = verb === "put" || verb === "delete";
  if (!isWriting && values.if !== undefined) throw new UsageError("--if is for put and delete");
  if (verb !== "list" && key === undefined) throw new UsageError(`an argument is missing: synod kv ${verb} KEY`);
  return explained(async () => {
    const synod = clientOf(values, isWriting);
    const condition = conditionIn(values.if);
    switch (verb) {
      case "get": {
        const entry = await synod.get(key ?? "");
        if (entry === null) throw new CommandError(`the key ${key} does not exist`);
        if (isJson) print(line(entryToJson(entry)));
        else print(entry.bytes);
        return 0;
      }
      case "put": {
        const written = await synod.put(key ?? "", value ?? (await readInput("-", limits.valueBytes)), {
          if: condition,
        });
        if (isJson) print(line(written));
        return 0;
      }
      case "delete": {
        const deleted = await synod.delete(key ?? "", { if: condition });
        if (isJson) print(line(deleted));
        return deleted.deleted ? 0 : 1;
      }
      default: {
        for (const entry of (await synod.list(key ?? "")).entries) {
          print(isJson ? line(entryToJson(entry)) : `${entry.key}\n`);
        }
        return 0;
      }
    }
  });
}

function conditionIn(text: string | undefined): Condition | undefined {
  if (text === undefined || text === "absent" || text === "present") return text;
  if (/^[1-9][0-9]{0,15}$/.test(text)) return { revision: Number(text) };
  throw new UsageError(`--if must be absent, present or a revision, not "${text}"`);
}
