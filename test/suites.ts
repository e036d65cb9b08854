/**
 * Divides the test files into suites, which the variable `SYNOD_TESTS` selects:
 *
 * - `quick`: `npm test`.
 * - `long`: `npm run test:long`. It consists of `gate`, which `.ci/run` runs, and `rest`, which `.ci/full` runs.
 * - `repeats`: the files that have tests with the tag `repeat`.
 * - `seeded`: the files that `SYNOD_SEED` changes. `.ci/search` repeats them with a fresh seed.
 *
 * A slow file is listed here. A slow test in a quick file has `{ tags: "long" }`: `npm test` skips it, and the long
 * suites skip the other tests of its file.
 *
 * A test that repeats a check of the gate, as with another seed or an older release, has `{ tags: "repeat" }`. The gate
 * skips it, and `.ci/full` runs it.
 */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";

const root = join(import.meta.dirname, "..");

/** @throws {Error} if a pattern matches nothing, as after a file was renamed. */
const filesOf = (folder: string, patterns: readonly string[]): readonly string[] =>
  patterns.flatMap((pattern) => {
    const found = globSync(`test/${folder}/${pattern}.test.ts`, { cwd: root });
    if (found.length === 0) throw new Error(`test/suites.ts names ${folder}/${pattern}, which does not exist`);
    return found.map((file) => file.replaceAll("\\", "/"));
  });

/** Large data, random runs, and faults at every step. Other files test the same features in `npm test`. */
const slowUnit = filesOf("unit", [
  "**/{large-*,*random}",
  "backup/{choices,continuity,drills,recovery,recovery-limits,replacement}",
  "cli/child",
  "paxos/change/handover",
  "released/compare",
  "scripts/ci",
  "services/checks/check-cost",
  "store/{log,memory,rules,tables/space}",
  "store/engine/keys/{current-page,held-rows,write-behind}",
  "store/engine/{leases/mass-expiry,pending/comparison,transactions/transaction-limits}",
  "store/jobs/queues/{limits,longest-wait}",
  "workers/compat/consul/{index,locks}",
  "workers/features/decisions/{call-limit,changing-sets}",
  "workers/features/regions/{checkers,following,leaving,lost-plan,requests,restart,restored-decisions,second-loss}",
  "workers/features/services/heartbeat-cost",
  "workers/http/permissions/streams",
  "workers/replica-client/whole-ranges",
]);

/** These create many namespaces, move much data, or wait for real timers. */
const slowRuntime = filesOf("runtime", [
  "compat/consul/{agent-checks,catalog,clients,tied-sessions}",
  "features/decisions/lost-messages",
  "features/jobs/{attempt-limits,evidence,numbers,queues}",
  "features/keys/largest-values",
  "features/limited-lists",
  "features/locks/{guards,lists}",
  "features/namespace-deletion",
  "features/services/registrations",
  "features/tokens/{routes,sockets}",
  "features/watch/many-sockets",
  "objects/{comparison,shared-memory,standby}",
]);

/** Tests with processes are slow unless they are listed here. */
const quickProcesses = filesOf("processes", ["{api,cli,documentation,readme,refused-bodies,rude-subjects,start}"]);

/** Simulations are slow unless they are listed here. */
const quickSimulations = filesOf("sim", ["trouble/trouble"]);

/** `npm test` leaves these files to the gate. Quick files test the same features with fewer cases. */
const slowInGate = [
  ...filesOf("unit", [
    "backup/histories",
    "cli/{import-file,job-command}",
    "client/{running-clock,send-window,with-gateway}",
    "paxos/change/planning",
    "scripts/library-reference",
    "store/{jobs/queues/snooze,snapshot/snapshot,tables/page-digest}",
    "workers/features/{decisions/catching-up,regions/lost-majority}",
    "workers/http/{permissions/services,waiting-streams}",
  ]),
  ...filesOf("runtime", [
    "compat/consul/{agent,health,sessions}",
    "features/{backup/schedule,settings/quota,watch/watch-sockets}",
    "features/jobs/{reports,workflows}",
    "http/examples",
    "objects/checker",
  ]),
];

/** The long tests of the gate. A simulation that demands rare events does not belong here, because its seeds go stale. */
const gate = [
  ...slowInGate,
  // `npm test` runs the other tests of these files.
  ...filesOf("unit/workers/features", ["decisions/groups", "status/monitor"]),
  ...filesOf("runtime", ["features/tokens/readers"]),
  ...filesOf("processes", ["readme"]),
  ...filesOf("{linearizability,model,property,time}", ["*"]),
  ...filesOf("sim", [
    "backups/scheduled",
    "bank/bank",
    "cost/{awake,strangers}",
    "drills/drills",
    "gray/{far-leader,log-time,recent-reads,revocations,sale,slow-tokens}",
    "modes",
    "recovery/late-copies",
    "slow/log",
    "twins",
    "wrong-list",
  ]),
  ...filesOf("interop", ["etcdctl", "ntp/ntp", "services"]),
  // The commands that delete or recover data. A later release cannot undo their mistakes.
  ...filesOf("unit", ["backup/{choices,continuity,drills,histories,recovery,recovery-limits,replacement}"]),
  ...filesOf("processes/command", ["backup", "move", "namespace", "queues", "verbs"]),
  ...filesOf("processes", [
    "client",
    "clock",
    "console/console",
    "doctor/local",
    "faults/decisions",
    "faults/hung-region",
    "faults/service-callers",
    "generated-requests",
    "in-worker/clock",
    "in-worker/library",
    "in-worker/visitors/{calls,opposites,template,token,webhooks}",
    "job-guides",
    "manual",
    "miniflare",
    "mixed-versions",
    "outgoing-https",
    "python-example",
    "released-api",
    "released-commands",
    "released-data",
    "signals/signals",
    "testing",
    "token-rotation",
  ]),
];

const projects = {
  simulation: {
    folder: "{linearizability,model,property,sim,time}",
    isSlow: (file: string): boolean => !quickSimulations.includes(file),
  },
  unit: { folder: "{unit,twins}", isSlow: (file: string): boolean => [...slowUnit, ...slowInGate].includes(file) },
  runtime: { folder: "runtime", isSlow: (file: string): boolean => [...slowRuntime, ...slowInGate].includes(file) },
  processes: { folder: "{processes,interop}", isSlow: (file: string): boolean => !quickProcesses.includes(file) },
} as const;

type Project = keyof typeof projects;

export const projectNames = Object.keys(projects) as readonly Project[];

const textOf = (file: string): string => readFileSync(join(root, file), "utf8");
const hasTag = (file: string, tag: string): boolean => new RegExp(`\\btags: [^}]*"${tag}"`).test(textOf(file));
const hasLongTest = (file: string): boolean => hasTag(file, "long");
const isSeeded = (file: string): boolean => /from "fast-check"|\bfirstSeed\b/.test(textOf(file));

/** @param suite without it, every file can be run. */
export function includedIn(project: Project, suite: string | undefined): string[] {
  const { folder, isSlow } = projects[project];
  if (suite === undefined) return [`test/${folder}/**/*.test.ts`];
  const isLong = (file: string): boolean => isSlow(file) || hasLongTest(file);
  const suites: Readonly<Record<string, (file: string) => boolean>> = {
    quick: (file) => !isSlow(file),
    long: isLong,
    gate: (file) => gate.includes(file),
    rest: (file) => isLong(file) && !gate.includes(file),
    repeats: (file) => hasTag(file, "repeat"),
    seeded: isSeeded,
  };
  const belongs = suites[suite];
  if (belongs === undefined) throw new Error(`SYNOD_TESTS must be one of ${Object.keys(suites).join(", ")}`);
  return filesOf(folder, ["**/*"]).filter(belongs);
}

/** The files of which each suite runs a part. */
export const mixedFiles = (): readonly string[] =>
  Object.values(projects).flatMap(({ folder, isSlow }) =>
    filesOf(folder, ["**/*"]).filter((file) => !isSlow(file) && hasLongTest(file)),
  );
