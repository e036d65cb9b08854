/** When a replica's metadata row is created, and what it stores. */
import { describe, expect, it } from "vitest";
import { firstSet, membersOf } from "../../../../src/paxos/membership.ts";
import { ReplicaStorage } from "../../../../workers/objects/replica/replica-storage.ts";
import { NodeSql } from "../../../support/node-sql.ts";

const row = { namespace: "n", region: "wnam", round: 0, followed: null };
const nothing = { round: null, followed: null };
const members = membersOf([{ region: "wnam", incarnation: "i" }]);
const followed = { set: firstSet(members), isHandedOver: true, untold: [] };

describe("a replica's own row", () => {
  it("[F6] is not created by a read", () => {
    const sql = new NodeSql();
    const storage = new ReplicaStorage(sql);
    expect(storage.keep(row, nothing, false)).toEqual(row);
    expect(storage.load()).toBeNull();
    expect(sql.tables).toEqual([]);
  });

  it("[E2] is created when the store has rows, even without a proposal, so that an alarm can identify the replica", () => {
    const sql = new NodeSql();
    new ReplicaStorage(sql).keep(row, nothing, true);
    expect(new ReplicaStorage(sql).load()).toEqual(row);
  });

  it("is not rewritten without a change", () => {
    const sql = new NodeSql();
    const storage = new ReplicaStorage(sql);
    storage.keep(row, nothing, true);
    const before = sql.changes;
    storage.keep(row, nothing, true);
    expect(sql.changes).toBe(before);
  });

  it("[B2] stores the highest round and the set of acceptors when they change", () => {
    const sql = new NodeSql();
    const storage = new ReplicaStorage(sql);
    const first = storage.keep(row, { round: 3, followed: null }, false);
    storage.keep(first, { round: null, followed }, false);
    expect(new ReplicaStorage(sql).load()).toEqual({ ...row, round: 3, followed });
  });

  it("[L8] rows that were copied from another place are dropped, all of them", () => {
    const sql = new NodeSql();
    new ReplicaStorage(sql).keep(row, { round: 3, followed }, true);
    sql.all("CREATE TABLE kv (key BLOB)");
    expect(new ReplicaStorage(sql).loadFor({ namespace: "n", region: "enam" })).toEqual({ ...row, region: "enam" });
    expect(sql.tables).toEqual([]);
  });

  it("rows are kept when the same replica opens them", () => {
    const sql = new NodeSql();
    const kept = new ReplicaStorage(sql).keep(row, { round: 3, followed }, true);
    expect(new ReplicaStorage(sql).loadFor({ namespace: "n", region: "wnam" })).toEqual(kept);
    expect(new ReplicaStorage(new NodeSql()).loadFor({ namespace: "n", region: "wnam" })).toEqual(row);
  });
});
