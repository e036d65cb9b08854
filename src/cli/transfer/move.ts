/** `synod move`: takes the keys of a prefix to another namespace, and lists, cancels and cleans up such moves. */
import { SynodError } from "../../client/index.ts";
import { command, type Invocation } from "../command.ts";
import {
  clientOf,
  connectionFlags,
  connectionNotes,
  environmentOf,
  explained,
  line,
  transportOf,
} from "../verbs/client.ts";
import { CommandError, UsageError } from "../../program/errors.ts";
import { readNamespace } from "../flags.ts";
import { log, print } from "../../program/output.ts";
import { clearProgress, counted, showProgress } from "../progress.ts";
import { MoveRecord, listMoves } from "./move-record.ts";
import { movePrefix } from "./mover.ts";
import { probe } from "./source.ts";

const flags = {
  to: { value: "NAMESPACE", about: "the destination" },
  overwrite: { about: "first delete the keys of the prefix that the destination has" },
  delete: { about: "delete the old keys of a prefix that has moved" },
  cancel: { about: "forget the move, so that the prefix accepts writes here again" },
  list: { about: "print the moves of this namespace as JSON" },
  ...connectionFlags,
};
type Given = Invocation<keyof typeof flags>;

export const move = command({
  name: "move",
  about: "take the keys of a prefix to another namespace",
  usage: ["PREFIX --to NAMESPACE [--overwrite]", "PREFIX --delete", "PREFIX --cancel", "--list"],
  words: [0, 1],
  flags,
  notes: `Clients keep writing while the keys are copied. Then writes wait until the last changes have arrived. Afterwards this
namespace refuses reads and writes of the prefix, and names the destination. It stores the old keys until --delete.
${connectionNotes}`,
  run: async (invocation) => explained(async () => runMove(invocation).finally(clearProgress)),
});

async function runMove({ values, switches, words: [prefix] }: Given): Promise<number> {
  const actions = [...(values.to === undefined ? [] : ["to"]), ...[...switches].filter((name) => name !== "overwrite")];
  const [action] = actions;
  if (actions.length !== 1 || (action === "list") !== (prefix === undefined)) {
    throw new UsageError("give a PREFIX with one of --to NAMESPACE, --delete and --cancel, or only --list");
  }
  if (switches.has("overwrite") && action !== "to") throw new UsageError("--overwrite belongs to --to");
  // An empty prefix is refused: it may come from an unset shell variable, and would move every key.
  if (prefix === "") throw new UsageError("PREFIX is empty: to move a whole namespace, use synod backup and restore");
  const source = transportOf(values);
  if (prefix === undefined) {
    print((await listMoves(source)).map(line).join(""));
    return 0;
  }
  const record = new MoveRecord(source, prefix);
  if (action === "cancel") return cancel(record);
  if (values.to === undefined) {
    await requireDestination(record, values, prefix);
    return deleteOldKeys(record);
  }

  const to = readNamespace("--to", values.to);
  if (to === (environmentOf(values)["SYNOD_NAMESPACE"] || "default")) {
    throw new UsageError("--to must be another namespace");
  }
  const there = { ...values, namespace: to };
  const ends = { source, sourceClient: clientOf(values), destination: transportOf(there), client: clientOf(there) };
  const moved = await movePrefix({ ...ends, record, prefix, to, overwrites: switches.has("overwrite") });
  clearProgress();
  const summary =
    moved === null
      ? `the prefix has already moved to ${to}`
      : `moved ${counted(moved.keys, "key")} and ${counted(moved.changes, "later change")} to ${to}; writes waited for ${moved.frozenMs} ms`;
  print(`${summary}\n`);
  if (moved !== null && moved.leftOut > 0) {
    log(`synod: left out ${counted(moved.leftOut, "key")} of Consul's sessions, or of leases that have ended`);
  }
  log(`synod: now let its clients use the namespace ${to}, and then delete the old keys with --delete`);
  return 0;
}

async function cancel(record: MoveRecord): Promise<number> {
  const found = await record.read();
  if (found === null) throw new CommandError("this prefix has no move (see --list)");
  await record.remove();
  print(`the prefix accepts writes here again; the keys in ${found.to} were left as they are\n`);
  return 0;
}

/** If the destination was deleted, the old keys are the only copy. So they stay unless the destination answers. */
async function requireDestination(record: MoveRecord, values: Given["values"], prefix: string): Promise<void> {
  const found = await record.read();
  if (found?.state !== "moved") return;
  await probe(transportOf({ ...values, namespace: found.to }), prefix).catch((error: unknown) => {
    // The destination has since moved the keys on.
    if (SynodError.is(error, "prefix-moved")) return;
    if (SynodError.is(error, "namespace-deleted"))
      throw new CommandError(
        `the destination ${found.to} was deleted, so the old keys are the only copy. --cancel makes them writable again`,
      );
    log(`synod: nothing was deleted, because the prefix cannot be read in its destination ${found.to}`);
    throw error;
  });
}

async function deleteOldKeys(record: MoveRecord): Promise<number> {
  let count = 0;
  for await (const deleted of record.deleteKeys()) showProgress(`deleted ${counted((count += deleted), "key")}`);
  clearProgress();
  print(`deleted ${counted(count, "key")}\n`);
  return 0;
}
