/** `synod kv delete --in-parts`: deletes a prefix of any size, with one write for each page of its keys. */
import { SynodError, type PrefixDeleted, type Synod } from "../../client/index.ts";
import type { EntryJson, KeyPageJson } from "../../client/json-types.ts";
import { decodeValue, percent } from "../../client/keys/encoding.ts";
import { readPages } from "../../client/transport/reads.ts";
import type { Transport } from "../../client/transport/transport.ts";
import { log } from "../../program/output.ts";
import { limits } from "../../support/limits.ts";
import { clearProgress, counted, showProgress } from "../progress.ts";

/** Deletes the keys that exist when it begins. A key that is added meanwhile may stay. */
export async function deleteInParts(synod: Synod, transport: Transport, prefix: string): Promise<PrefixDeleted> {
  let deleted = 0;
  let revision = 0;
  try {
    for await (const page of pagesOf(transport, prefix)) {
      for (const keys of partsOf(page)) {
        const part = await deletePage(synod, { ...page, keys });
        deleted += part.deleted;
        revision = Math.max(revision, part.revision);
      }
      showProgress(`deleted ${counted(deleted, "key")}`);
    }
  } catch (error) {
    clearProgress();
    if (deleted > 0) log(`synod: stopped after deleting ${counted(deleted, "key")}. Run the command again to continue`);
    throw error;
  }
  clearProgress();
  return { deleted, revision };
}

/** A full namespace compacts its own history, which ends a list. The remaining keys are then listed anew. */
async function* pagesOf(transport: Transport, prefix: string): AsyncGenerator<KeyPageJson, void> {
  const query = { prefix: percent(prefix, "the prefix"), keysOnly: true, limit: limits.requests.pageKeys };
  for (;;) {
    try {
      yield* readPages<KeyPageJson>(transport, "/kv", {}, query);
      return;
    } catch (error) {
      if (!SynodError.is(error, "revision-compacted")) throw error;
    }
  }
}

/** The last key gets a write of its own, because a compaction keeps the values that its revision has deleted (SPEC O5). */
const partsOf = ({ keys, cursor }: KeyPageJson): readonly KeyPageJson["keys"][] =>
  cursor === null ? [keys.slice(0, -1), keys.slice(-1)] : [keys];

/** Deletes a range instead of single keys, because a namespace beyond its reserve accepts only small commands. */
async function deletePage(synod: Synod, page: KeyPageJson): Promise<PrefixDeleted> {
  const first = page.keys.at(0);
  const last = page.keys.at(-1);
  if (first === undefined || last === undefined) return { deleted: 0, revision: page.revision };
  // A range excludes its end, and the successor of the last key may be too long for a key.
  const beforeLast = first === last ? [] : [{ from: encoded(first), to: encoded(last) }];
  const ranges = [...beforeLast, { key: encoded(last) }];
  const deletions = ranges.map((range) => ({ delete: { ...range, keyEncoding: "base64" as const } }));
  // oxlint-disable-next-line unicorn/no-thenable -- a list, not a function
  const { results, revision } = await synod.txn({ then: deletions });
  const deleted = (results ?? []).reduce((sum, result) => sum + ("delete" in result ? result.delete.deleted : 0), 0);
  return { deleted, revision };
}

const encoded = ({ key, keyEncoding }: EntryJson): string => decodeValue(key, keyEncoding).toBase64();
