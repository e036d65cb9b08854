/** Compares the data of a backup with a working namespace, where histories and revisions prove nothing (SPEC Y16). */
import { createHash } from "node:crypto";
import type { Line } from "../../../backup/lines.ts";
import { pagesOf } from "../../../backup/read.ts";
import { SynodError } from "../../../client/index.ts";
import type { KeyPageJson } from "../../../client/json-types.ts";
import { readPages } from "../../../client/transport/reads.ts";
import { compareText } from "../../../support/storage/sql.ts";
import { systemNamespace } from "../../../support/names/system-namespace.ts";
import { showProgress } from "../../progress.ts";
import type { Backup } from "../choose.ts";
import { decisionPages } from "../offered-decisions.ts";
import { presentPages } from "../saving.ts";
import { decisionParts } from "../sending.ts";
import { labelOf, type BackupSession } from "../session.ts";

/**
 * Nothing ever changes or deletes `permanent` data: a decision, the record that an API token was created, or a key as
 * of a revision that can still be read.
 */
export type DataKind = "permanent" | "changeable";

/** @returns null for a line that expires, such as a lease or a lock, and for the system namespace's bookkeeping. */
function kindOf(line: Line, namespace: string): DataKind | null {
  if (namespace === systemNamespace) return "space" in line && line.space === "system-number" ? "permanent" : null;
  // A line with a ballot is only a vote.
  if (line.type === "decision") return line.ballot === undefined ? "permanent" : "changeable";
  if (line.type === "record") return line.lease === undefined ? "changeable" : null;
  return line.type === "key" || line.type === "job-row" ? "changeable" : null;
}

/** The fields that hold the data of a line, or of a listed key. */
type Item = Readonly<
  Partial<Record<"type" | "space" | "id" | "key" | "value", string> & Record<"keyEncoding" | "encoding", "base64">>
>;

const digestOf = ({ type = "key", space, id, key = "", keyEncoding, value = "", encoding }: Item): string =>
  createHash("sha256")
    .update(JSON.stringify([type, space, id, Buffer.from(key, keyEncoding).toString("base64")]))
    .update(Buffer.from(value, encoding))
    .digest("base64");

/**
 * The kinds of the backup's data that the namespace lacks. A key also counts as present if the namespace had it at the
 * backup's revision.
 * @throws {DamagedBackup}
 */
export async function lackedKinds(session: BackupSession, backup: Backup): Promise<ReadonlySet<DataKind>> {
  const { archive, place, manifest } = backup;
  showProgress(`comparing ${labelOf(place)}`);
  const lacked = new Map<string, DataKind>();
  const savedKeys: string[] = [];
  for await (const { lines } of pagesOf(archive, place, manifest)) {
    for (const line of lines.map((text) => JSON.parse(text) as Line)) {
      const kind = kindOf(line, place.namespace);
      if (kind === null || line.type === "decision") continue;
      const digest = digestOf(line);
      lacked.set(digest, kind);
      if (line.type === "key") savedKeys.push(digest);
    }
  }
  const lackedDecisions = await compareDecisions(session, backup, (line) => lacked.delete(digestOf(line)));
  if (lacked.size === 0) return lackedDecisions;
  const [transport, query] = [session.transport(place.namespace), { revision: manifest.revision, limit: 1_000 }];
  try {
    for await (const { keys } of readPages<KeyPageJson>(transport, "/kv", { signal: session.signal }, query))
      for (const key of keys) lacked.delete(digestOf(key));
    for (const digest of savedKeys) if (lacked.has(digest)) lacked.set(digest, "permanent");
  } catch (error) {
    // The revision may be compacted, or the API token may not read the keys.
    if (!SynodError.is(error) || error.retryable) throw error;
  }
  return new Set([...lacked.values(), ...lackedDecisions]);
}

async function* savedDecisions(backup: Backup): AsyncGenerator<Line & { readonly type: "decision" }, void> {
  for await (const lines of decisionPages(decisionParts(backup)))
    for (const line of lines) yield JSON.parse(line) as Line & { readonly type: "decision" };
}

/**
 * The kinds of the backup's decisions that the namespace lacks. Both have them in the order of their ids, so none stays
 * in memory. @param onOther gets each other line of the namespace.
 */
async function compareDecisions(
  session: BackupSession,
  backup: Backup,
  onOther: (line: Item) => unknown,
): Promise<ReadonlySet<DataKind>> {
  const { namespace } = backup.place;
  const kinds = new Set<DataKind | null>();
  const saved = savedDecisions(backup);
  let head = await saved.next();
  for await (const { lines } of presentPages(session, { namespace, replica: null })) {
    for (const line of lines as readonly Item[]) {
      if (line.type !== "decision") {
        onOther(line);
        continue;
      }
      for (; head.done !== true && compareText(head.value.id, line.id ?? "") <= 0; head = await saved.next())
        if (digestOf(head.value) !== digestOf(line)) kinds.add(kindOf(head.value, namespace));
    }
  }
  for (; head.done !== true; head = await saved.next()) kinds.add(kindOf(head.value, namespace));
  return new Set([...kinds].filter((kind) => kind !== null));
}
