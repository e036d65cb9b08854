/**
 * Measures cost as the log grows: many slots of one put each over 1,000 keys, with trimming and clearing.
 * The real store and acceptor storage run on SQLite files in this process, because so many slots would take too long in
 * workerd. The times include no network and no fsync.
 */
import { join } from "node:path";
import type { Command } from "../../src/store/shared/command.ts";
import { userKey } from "../../src/store/shared/key-space.ts";
import { Store } from "../../src/store/store.ts";
import { logTime, nextSlot, requestId, slot } from "../../src/support/brand.ts";
import { utf8 } from "../../src/support/bytes.ts";
import { limits } from "../../src/support/limits.ts";
import { batchText } from "../../test/support/batch-text.ts";
import { NodeSql } from "../../test/support/node-sql.ts";
import type { StoredIdentity } from "../../src/paxos/identity.ts";
import { ballot } from "../../src/paxos/ballot.ts";
import { AcceptorStorage } from "../../workers/objects/acceptor/storage/acceptor-storage.ts";
import type { Fixture, Growth } from "./runtime.ts";

function open(path: string): NodeSql {
  const sql = new NodeSql(path);
  sql.all("PRAGMA journal_mode = WAL");
  sql.all("PRAGMA synchronous = OFF");
  return sql;
}

function commit(sql: NodeSql, work: () => void): void {
  sql.all("BEGIN");
  work();
  sql.all("COMMIT");
}

const number = (sql: NodeSql, query: string): number => Number(Object.values(sql.all(query)[0] ?? {})[0]);
const bytesOf = (sql: NodeSql): number =>
  number(sql, "PRAGMA page_count") * number(sql, "PRAGMA page_size") -
  number(sql, "PRAGMA freelist_count") * number(sql, "PRAGMA page_size");

export async function log({ directory, isQuick }: Fixture): Promise<Growth> {
  const sizes = isQuick ? [1_000, 4_000] : [100_000, 250_000];
  const sql = open(join(directory, "log-store"));
  const votes = open(join(directory, "log-votes"));
  const store = new Store(sql);
  const acceptor = new AcceptorStorage(votes);
  // This benchmark never reads the acceptor's identity.
  acceptor.enrol({} as StoredIdentity, "bench");
  const under = ballot(1, "bench", "bench");
  const [storeMiB, votesMiB, slotUs] = [[] as number[], [] as number[], [] as number[]];
  for (const size of sizes) {
    const [first, began] = [store.appliedSlot, performance.now()];
    for (let at: number = first; at < size; at += 1) {
      // At 25 slots a second, the hour of retained history has 90,000 slots.
      const now = 1_700_000_000_000 + at * 40;
      const command: Command = {
        id: requestId(`log-${at}`),
        deadline: logTime(now + limits.store.commandLifeMs),
        operation: {
          type: "put",
          key: userKey(utf8(`key-${at % 1_000}`)),
          value: utf8("0123456789abcdef"),
          condition: { type: "always" },
        },
      };
      const batch = { semantics: store.knows, stamp: logTime(now), commands: [command] };
      const text = batchText(batch);
      commit(votes, () => {
        const trims = at > limits.log.keptSlots && at % limits.log.trimStep === 0;
        acceptor.save([
          { type: "voted", subject: "log", vote: { slot: slot(at + 1), ballot: under, value: text } },
          ...(trims ? [{ type: "trimmed", floor: slot(at - limits.log.keptSlots) } as const] : []),
        ]);
      });
      commit(sql, () => {
        store.apply(nextSlot(store.appliedSlot), text, batch);
        store.writeBehind();
      });
    }
    slotUs.push(((performance.now() - began) * 1_000) / (size - first));
    storeMiB.push(bytesOf(sql) / 2 ** 20);
    votesMiB.push(bytesOf(votes) / 2 ** 20);
  }
  const figures = {
    "voting on a slot and applying it, µs": slotUs,
    "a replica's database, MiB": storeMiB,
    "an acceptor's database, MiB": votesMiB,
  };
  return { what: "the log's slots, at 25 a second", sizes, figures };
}
