/**
 * Divides the tests between `npm test` and `npm run test:long`. A slow file is listed here. A slow test in a quick file
 * has `{ tags: "long" }`: `npm test` skips it, and `npm run test:long` skips the other tests of its file.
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
  "backup/{recovery,recovery-limits}",
  "cli/child",
  "paxos/change/handover",
  "released/compare",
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
  "features/services/registrations",
  "features/tokens/{routes,sockets}",
  "features/watch/many-sockets",
  "objects/{comparison,shared-memory,standby}",
]);

/** Tests with processes are slow unless they are listed here. */
const quickProcesses = filesOf("processes", ["{api,cli,documentation,refused-bodies,released-api,start}"]);

const projects = {
  unit: { folder: "{unit,twins}", isSlow: (file: string): boolean => slowUnit.includes(file) },
  runtime: { folder: "runtime", isSlow: (file: string): boolean => slowRuntime.includes(file) },
  processes: { folder: "{processes,interop}", isSlow: (file: string): boolean => !quickProcesses.includes(file) },
} as const;

const hasLongTest = (file: string): boolean => /\btags: [^}]*"long"/.test(readFileSync(join(root, file), "utf8"));

/** @param suite `quick` or `long`. Without it, every file can be run. */
export function includedIn(project: keyof typeof projects, suite: string | undefined): string[] {
  const { folder, isSlow } = projects[project];
  if (suite === undefined) return [`test/${folder}/**/*.test.ts`];
  return filesOf(folder, ["**/*"]).filter((file) =>
    suite === "quick" ? !isSlow(file) : isSlow(file) || hasLongTest(file),
  );
}

/** The files of which each suite runs a part. */
export const mixedFiles = (): readonly string[] =>
  Object.values(projects).flatMap(({ folder, isSlow }) =>
    filesOf(folder, ["**/*"]).filter((file) => !isSlow(file) && hasLongTest(file)),
  );
