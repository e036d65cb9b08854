/** The import direction is enforced: by the table, and by the linter that reads it. */
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, posix, resolve } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { checkImport } from "../../../scripts/lint/layers.ts";

describe("import direction", () => {
  it.each([
    ["src/support/brand.ts", "./assert.ts"],
    ["src/paxos/log.ts", "../support/limits.ts"],
    ["src/services/health.ts", "../store/lease.ts"],
    ["src/replica/replica.ts", "../services/lookup.ts"],
    ["src/wire/codec.ts", "../replica/messages.ts"],
    ["src/wire/codec.ts", "valibot"],
    ["src/cli/main.ts", "node:process"],
    ["workers/objects/acceptor.ts", "cloudflare:workers"],
    ["workers/features/keys/routes/kv.ts", "../../../../src/store/store.ts"],
    ["workers/gateway.ts", "./objects/acceptor.ts"],
    ["workers/features/keys/routes/kv.ts", "../../../replica-client/reads.ts"],
    ["workers/compat/etcd/kv.ts", "../../features/keys/transactions.ts"],
    ["test/sim/cluster.ts", "../../src/paxos/acceptor.ts"],
    ["test/support/store/driver.ts", "../node-sql.ts"],
    ["test/repo/bench/hang.test.ts", "../../../bench/outage/hang.ts"],
    ["bench/outage.ts", "../test/support/measuring/report.ts"],
  ])("%s may import %s", (file, specifier) => {
    expect(checkImport(file, specifier)).toBeUndefined();
  });

  it.each([
    ["test/support/node-sql.ts", "../sim/world.ts"],
    ["test/support/bench/any.ts", "../../../bench/run.ts"],
    ["test/stress/chaos/report.ts", "../../../bench/run.ts"],
    ["src/support/brand.ts", "../paxos/ballot.ts"],
    ["src/paxos/log.ts", "../store/command.ts"],
    ["src/paxos/log.ts", "../time/filter.ts"],
    ["src/store/store.ts", "../paxos/ballot.ts"],
    ["src/store/store.ts", "../wire/codec.ts"],
    ["src/time/filter.ts", "../store/command.ts"],
    ["src/services/health.ts", "../paxos/ballot.ts"],
    ["src/wire/codec.ts", "../replica/replica.ts"],
    ["src/replica/replica.ts", "../wire/codec.ts"],
    ["src/client/client.ts", "../store/command.ts"],
    ["src/paxos/log.ts", "hono"],
    ["src/paxos/log.ts", "cloudflare:workers"],
    ["src/replica/replica.ts", "node:crypto"],
    ["src/paxos/log.ts", "../support/limits"],
    ["src/paxos/log.ts", "../../workers/gateway.ts"],
    ["workers/features/keys/routes/kv.ts", "../../../objects/replica.ts"],
    ["workers/features/keys/routes/kv.ts", "../../../adapters/sql.ts"],
    ["workers/features/keys/routes/kv.ts", "../../../compat/etcd/kv.ts"],
    ["workers/compat/etcd/kv.ts", "../../features/keys/routes/kv.ts"],
    ["workers/features/locks/any.ts", "./routes/locks.ts"],
    ["src/bridges/dns/server.ts", "../../cli/flags.ts"],
    ["src/launcher/launch.ts", "../cli/flags.ts"],
    ["src/launcher/settings.ts", "../../workers/config.ts"],
    ["src/program/listening.ts", "../cli/flags.ts"],
    ["workers/replica-client/reads.ts", "../features/jobs/queues.ts"],
    ["workers/http/guards.ts", "../replica-client/reads.ts"],
    ["workers/objects/acceptor.ts", "../../scripts/start.ts"],
  ])("%s may not import %s", (file, specifier) => {
    expect(checkImport(file, specifier)).toBeTypeOf("string");
  });
});

describe("the layers of the workers", () => {
  const check = (file: string, target: string, isTypeOnly: boolean): string | undefined =>
    checkImport(`workers/${file}`, `./${posix.relative(posix.dirname(file), target)}`, isTypeOnly);

  it.each([
    ["bindings.ts", "config.ts"],
    ["isolate/scheduler/turns.ts", "adapters/port.ts"],
    ["isolate/memory.ts", "isolate/scheduler/turns.ts"],
    ["context.ts", "isolate/memory.ts"],
    ["isolate/lane.ts", "isolate/memory.ts"],
    ["isolate/lane.ts", "context.ts"],
    ["http/guards.ts", "isolate/lane.ts"],
    ["http/guards.ts", "adapters/port.ts"],
    ["replica-client/reads.ts", "isolate/memory.ts"],
    ["arrival.ts", "http/routing/dispatch.ts"],
    ["arrival.ts", "features/tokens/namespaces.ts"],
    ["objects/checker.ts", "arrival.ts"],
    ["objects/replica/replica-executor.ts", "objects/shared/observed.ts"],
    ["gateway/scheduled.ts", "arrival.ts"],
    ["gateway.ts", "gateway/app.ts"],
    ["gateway.ts", "objects/replica.ts"],
    ["package.ts", "gateway.ts"],
    ["testing/server.ts", "package.ts"],
  ])("%s may import %s, which may not even import its types", (upper, lower) => {
    expect(check(upper, lower, false)).toBeUndefined();
    expect(check(lower, upper, true)).toBeTypeOf("string");
  });

  it("lets no object import another", () => {
    expect(check("objects/replica.ts", "objects/acceptor/storage/acceptor-storage.ts", true)).toBeTypeOf("string");
  });

  it("refuses a file that has no layer", () => {
    expect(check("new.ts", "config.ts", false)).toBeTypeOf("string");
  });
});

describe("the layers of the store", () => {
  const check = (file: string, target: string, isTypeOnly: boolean): string | undefined =>
    checkImport(`src/store/${file}`, `./${posix.relative(posix.dirname(file), target)}`, isTypeOnly);

  it.each([
    ["engine/keys/keys.ts", "shared/entry.ts"],
    ["engine/history/events.ts", "engine/keys/keys.ts"],
    ["engine/schema.ts", "engine/migrations/0003-order-of-jobs.ts"],
    ["locks/entries.ts", "engine/key-changes.ts"],
    ["jobs/queues/work.ts", "jobs/storage/rows.ts"],
    ["jobs/workflows/runs.ts", "jobs/queues/work.ts"],
    ["jobs/commands.ts", "jobs/schedules/commands.ts"],
    ["commands/operation-table.ts", "jobs/commands.ts"],
    ["tables/outcomes.ts", "commands/outcome-codec.ts"],
    ["snapshot/snapshot.ts", "tables/tables.ts"],
    ["store.ts", "snapshot/snapshot.ts"],
  ])("%s may import %s, which may not even import its types", (upper, lower) => {
    expect(check(upper, lower, false)).toBeUndefined();
    expect(check(lower, upper, true)).toBeTypeOf("string");
  });

  it("lets only the union of all commands import from a feature, and only the types of its commands", () => {
    expect(check("shared/command.ts", "jobs/commands.ts", true)).toBeUndefined();
    expect(check("shared/command.ts", "jobs/commands.ts", false)).toBeTypeOf("string");
    expect(check("shared/command.ts", "jobs/operations.ts", true)).toBeTypeOf("string");
    expect(check("shared/atomic.ts", "jobs/commands.ts", true)).toBeTypeOf("string");
  });
});

describe("the linter", () => {
  const root = resolve(import.meta.dirname, "../../..");
  const mistakes = [
    ["an import against the direction", 'export { step } from "../store/step.ts";\n', "synod(import-direction)"],
    ["a package", 'import { Hono } from "hono";\nexport const app = new Hono();\n', "synod(import-direction)"],
    ["an async function", "export async function step(): Promise<void> {}\n", "synod(no-async)"],
    ["the clock", "export const now = (): number => Date.now();\n", "Date.now"],
    ["randomness", "export const draw = (): number => Math.random();\n", "Math.random"],
    ["a timer", "export const wait = (): unknown => setTimeout(() => undefined, 1);\n", "setTimeout"],
  ] as const;
  const fileWith = (mistake: string): string => `src/paxos/${mistake.replaceAll(" ", "-")}.ts`;
  const directory = mkdtempSync(join(tmpdir(), "synod-lint-"));
  let status: number | null;
  let findings: readonly { readonly filename: string; readonly code: string; readonly message: string }[];

  function write(file: string, text: string): void {
    mkdirSync(join(directory, dirname(file)), { recursive: true });
    writeFileSync(join(directory, file), text);
  }

  const findingsIn = (file: string): readonly string[] =>
    findings.filter(({ filename }) => filename === file).map(({ code, message }) => `${code} ${message}`);

  // One run checks all files, because the linter starts slowly.
  beforeAll(() => {
    cpSync(join(root, ".oxlintrc.json"), join(directory, ".oxlintrc.json"));
    cpSync(join(root, "scripts/lint"), join(directory, "scripts/lint"), { recursive: true });
    write("src/support/limits.ts", "export const batchLimit = 3;\n");
    write(
      "src/paxos/good.ts",
      'import { batchLimit } from "../support/limits.ts";\nexport const twice = batchLimit * 2;\n',
    );
    for (const [mistake, text] of mistakes) write(fileWith(mistake), text);
    const run = spawnSync("oxlint", ["--deny-warnings", "--format=json", "src"], { cwd: directory, encoding: "utf8" });
    ({ status } = run);
    findings = (JSON.parse(run.stdout) as { readonly diagnostics: typeof findings }).diagnostics;
  }, 300_000);
  afterAll(() => rmSync(directory, { recursive: true, force: true }));

  it("accepts a synchronous core that imports downwards", () => {
    expect(["src/support/limits.ts", "src/paxos/good.ts"].flatMap(findingsIn)).toEqual([]);
  });

  it.each(mistakes)("refuses %s in the core", (mistake, _, complaint) => {
    expect(status).toBe(1);
    expect(findingsIn(fileWith(mistake))).toContainEqual(expect.stringContaining(complaint));
  });
});
