/** Twins of the scheduled backups. */
import type { Twin } from "../../twin.ts";

const area = "backups";
const check = "test/sim/backups/scheduled.test.ts";
const schedule = "workers/features/backup/schedule.ts";
const source = "workers/features/backup/source.ts";
const turn = "workers/features/backup/turn.ts";

export const scheduledBackups: readonly Twin[] = [
  {
    name: "lets-the-system-namespace-wait",
    area,
    rule: "Y21",
    wrong: "A restore brings back a deleted tenant and a revoked token.",
    file: schedule,
    find: "due.filter((name) => name !== systemNamespace)",
    replace: "due",
    also: [{ file: schedule, find: "due.includes(systemNamespace)", replace: "false" }],
    check,
    expected: /the first backup/,
  },
  {
    name: "saves-many-keys-without-the-lock",
    area,
    rule: "Y22",
    wrong: "Sixteen large namespaces exceed the memory of the run.",
    file: source,
    find: "hasMoreRows(fetched)",
    replace: "false",
    check,
    expected: /large backups written at once/,
  },
  {
    name: "saves-many-decisions-without-the-lock",
    area,
    rule: "Y22",
    wrong: "The pages of decisions from all lanes exceed the memory of the run.",
    file: turn,
    find: "this.#isAlone || isLarge",
    replace: "this.#isAlone",
    check,
    expected: /large backups written at once/,
  },
  {
    name: "verifies-large-backups-without-the-lock",
    area,
    rule: "Y22",
    wrong: "The stored parts of all lanes exceed the memory of the run.",
    file: turn,
    find: "bytes > limits.backup.backupPageBytes",
    replace: "false",
    check,
    expected: /large backups verified at once/,
  },
  {
    name: "blames-a-neighbour-for-a-crash",
    area,
    rule: "Y22",
    wrong: "The backups of small namespaces pause because a large one ends each run.",
    file: turn,
    find: "if (this.#isAlone) await this.#note({ turnAt: this.#time });",
    replace: "await this.#note({ turnAt: this.#time, attempt: nextAttempt(this.#before, this.#time) });",
    check,
    expected: /the blamed namespaces/,
  },
  {
    name: "forgets-postponed-namespaces",
    area,
    rule: "Y23",
    wrong: "A run reports success although it has not saved most namespaces.",
    file: schedule,
    find: "[...run.postponed, ...line]",
    replace: "run.postponed",
    check,
    expected: /take turns|the counted namespaces/,
  },
  {
    name: "deletes-old-backups-with-the-last-calls",
    area,
    rule: "Y23",
    wrong: "The platform ends the run before it stores its summary.",
    file: "workers/features/backup/expiry.ts",
    find: "if (isSpent(context)) break;",
    replace: "",
    check,
    expected: /stays within its subrequests/,
  },
];
