/** Mistakes in the recovery after a lost majority. */
import type { Twin } from "../../twin.ts";

const area = "recovery";
const pages = "src/paxos/change/pages.ts";
const sources = "src/cli/backup/recovery/sources.ts";
const simulation = "restart simulation";
const model = "test/model/restored-decision.test.ts";

/** Ranks the sources of some namespaces by their kind before their revision. */
const preferring = (kind: "backups" | "survivors", namespaces: "system" | "others") => ({
  file: sources,
  find: "b.revision - a.revision ||",
  replace: `(a.namespace ${namespaces === "system" ? "===" : "!=="} "_system" && (Number(a.replica === null) - Number(b.replica === null)) * ${kind === "backups" ? -1 : 1}) || b.revision - a.revision ||`,
});

export const recovery: readonly Twin[] = [
  {
    name: "ranks-a-survivor-like-a-backup",
    area,
    rule: "M17",
    wrong: "A survivor's vote for a value that was never chosen beats the backup.",
    file: pages,
    find: "ballot: survivorBallot(vote.ballot)",
    replace: "ballot: lowestBallot",
    check: model,
    expected: /M18 the backup's value beats/,
  },
  {
    name: "saves-an-outranked-inheritance",
    area,
    rule: "Y8",
    wrong: "Two acceptors have inherited one lone vote, and the backup takes it for chosen.",
    file: pages,
    find: "vote.inherited === true && isOutranked",
    replace: "false",
    check: model,
    expected: /Y8 a backup after a change/,
  },
  {
    name: "keeps-a-survivors-vote-in-a-restore",
    area,
    rule: "Y6",
    wrong: "A decision gets a value that was never chosen, although the backup has the chosen one.",
    file: "src/paxos/change/acceptor.ts",
    find: "row.vote === null || outranks(vote.ballot, row.vote.ballot)",
    replace: "row.vote === null",
    check: simulation,
    expected: /\[Y6\] the decision \w+ became \w+, although a backup had/,
  },
  {
    name: "prefers-a-backup-to-a-newer-survivor",
    area,
    rule: "Y13",
    wrong: "The only copy of the last writes is replaced by an older backup.",
    ...preferring("backups", "others"),
    check: simulation,
    expected: /is gone, which only a survivor had/,
  },
  {
    name: "prefers-the-api-tokens-of-a-backup",
    area,
    rule: "Y13",
    wrong: "An API token that was revoked after the backup works again, and a newer one does not.",
    ...preferring("backups", "system"),
    check: simulation,
    expected: /the revoked API token \w+ works|the API token \w+ is gone/,
  },
  {
    name: "prefers-a-survivor-to-a-newer-backup",
    area,
    rule: "Y13",
    wrong: "A survivor that was cut off replaces the newer data of a backup.",
    ...preferring("survivors", "others"),
    check: simulation,
    expected: /is gone, which only a backup had/,
  },
  {
    name: "recovers-only-namespaces-with-a-backup",
    area,
    rule: "Y13",
    wrong: "The recovery succeeds, but a namespace that is newer than the backup stays without a majority.",
    file: "src/cli/backup/recovery/procedure.ts",
    find: ", ...found.existing]",
    replace: "]",
    check: simulation,
    expected: /the recovery has succeeded, but the namespace \w+ does not work/,
  },
  {
    name: "compares-revisions-of-two-histories",
    area,
    rule: "Y16",
    wrong: "All regions are lost, clients overtake the backup's revision, and the recovery succeeds without a restore.",
    file: "src/cli/backup/recovery/history.ts",
    find: "a.history === b.history",
    replace: "true",
    check: simulation,
    expected: /has passed over the backup/,
  },
];
