/** The response of `GET /status`. docs/reference/metrics.md explains its fields for operators. */
import * as v from "valibot";
import { version } from "../../../../src/support/version.ts";
import { about, fields, integer, named, timestamp, type Json } from "../../../http/bodies/schemas.ts";
import { setExample, setSchema } from "../../regions/routes/schemas.ts";
import { storageSchema } from "./storage.ts";
import { backupSchema } from "./backup.ts";

const [text, number] = [v.string(), v.number()];

/** The schema of one Durable Object's status. If the object did not answer, it has only `region` and `reachable`. */
const part = <const Entries extends v.ObjectEntries>(name: string, entries: Entries) =>
  named(name, fields({ region: text, reachable: v.boolean(), ...v.partial(v.object(entries)).entries }));

const storedBytes = about("The size of its database, with history", integer);

const acceptorSchema = part("AcceptorStatus", {
  dataCentre: text,
  identity: about("Only an `enrolled` acceptor votes", v.picklist(["empty", "minted", "enrolled", "retired", "moved"])),
  counter: about("The number of its durable replies", integer),
  promised: v.nullable(fields({ round: integer, proposer: text, incarnation: text })),
  floor: about("Votes up to this slot are deleted", integer),
  lastVoted: integer,
  storedBytes,
});

const reasonSchema = v.picklist(["differs", "stale", "rolled-back", "requested"]);

const replicaSchema = part("ReplicaStatus", {
  dataCentre: text,
  version: text,
  applied: about("The last applied slot", integer),
  revision: integer,
  leading: v.boolean(),
  lag: about("Slots behind the most advanced replica", integer),
  storedBytes,
  halted: about("Why it has stopped", text),
  digest: about("With `digest=true`", text),
  reloading: about("Why it serves no reads until it has loaded a snapshot", reasonSchema),
  lastReload: fields({ reason: reasonSchema, slot: integer, at: timestamp, keptRows: v.optional(v.boolean()) }),
  restored: about(
    "The last restore, and the first revision after it",
    fields({ id: text, time: timestamp, revision: integer }),
  ),
  restoring: about("The id of a restore that has not finished", text),
  closed: about("The namespace has new acceptors, and waits for a restore", v.literal(true)),
  lastAlarm: about("The last alarm since the replica started", fields({ lateMs: number, agoMs: number })),
  disputed: about("These replicas differ, and no majority agrees", fields({ slot: integer, regions: v.array(text) })),
});

const clockSchema = part("ClockStatus", {
  dataCentre: text,
  offsetMs: about("Compared with the gateway's clock", number),
  delayMs: about("The round trip of the measurement", number),
  leadMs: about("Compared with the median of all regions", number),
});

const checkerSchema = part("CheckerStatus", {
  alarmAt: v.nullable(number),
  checks: v.nullable(integer),
  unserved: about("Checks that do not run", v.nullable(integer)),
  slow: about("Targets that are slow or hang", integer),
  lateMs: about("How late checks run", number),
});

export const namespaceStatusSchema = named(
  "Status",
  fields({
    version: about("Of this gateway", text),
    cluster: text,
    namespace: text,
    leader: about("Null is normal for an idle namespace", v.nullable(text)),
    set: about("The current regions. Absent before 0.3.0", v.optional(setSchema)),
    acceptors: v.array(acceptorSchema),
    replicas: v.array(replicaSchema),
    clocks: v.array(clockSchema),
    gateway: about("Null without a majority of clocks", v.nullable(fields({ clockLeadMs: number }))),
    storage: about("Null if no replica has reported its size", v.nullable(storageSchema)),
    checkers: about("With `checkers=true`", v.optional(v.array(checkerSchema))),
    backup: backupSchema,
    warnings: v.array(text),
    counters: about("Of one gateway isolate since its start", v.record(text, integer)),
  }),
);

export type StatusJson = Json<typeof namespaceStatusSchema>;

const regions = ["wnam", "enam", "weur"];

export const statusExample = {
  version,
  cluster: "synod",
  namespace: "default",
  leader: null,
  set: setExample,
  acceptors: regions.map((region) => ({ region, reachable: true, identity: "empty" })),
  replicas: regions.map((region) => ({ region, reachable: true, applied: 0, leading: false, lag: 0 })),
  clocks: regions.map((region) => ({ region, reachable: true, offsetMs: 0, delayMs: 2 })),
  gateway: { clockLeadMs: 0 },
  storage: { usedBytes: 4096, quotaBytes: 9_000_000_000, state: "ok" },
  backup: null,
  warnings: [],
  counters: { replicasGivenUp: 0 },
};
