/** What operators are told of damaged files and votes, and what damage can cost. `test/e2e/faults` has real files. */
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import type { StatusJson } from "../../../../../src/client/json-types.ts";
import { damagedFilesOf, noteDamage } from "../../../../../workers/adapters/damaged-files.ts";
import type { Port } from "../../../../../workers/adapters/port.ts";
import { callAndNoteFailure } from "../../../../../workers/adapters/refused-calls.ts";
import { acceptorReport } from "../../../../../workers/features/backup/acceptor-report.ts";
import { NodeSql } from "../../../../support/node-sql.ts";
import { isChange, refusal, setUp, type Kill } from "../../../backup/operator.ts";
import { Site } from "../status/monitored-site.ts";
import { first, initialized, type Deployment, type Gateway } from "./deployment.ts";

const corrupt = new Error("database disk image is malformed: SQLITE_CORRUPT");

/** Other test files share the module, so this fills it with notes on namespaces that no test uses. */
function displaceNotes(): void {
  for (let at = 0; at < 1_024; at += 1) noteDamage("client", { namespace: `x${at}`, region: "weur" }, corrupt, 0);
}

function failCall(deployment: Deployment, port: Port, namespace = "n"): void {
  onTestFinished(displaceNotes);
  noteDamage(port, { namespace, region: "weur" }, corrupt, deployment.now);
}

async function kindsAt(gateway: Gateway): Promise<readonly string[]> {
  const { warningDetails } = (await gateway.must("GET /status")).json as unknown as StatusJson;
  return warningDetails.map(({ kind, region }) => `${kind} ${region}`);
}

const changeVote = "UPDATE decisions SET value = replace(value, '1700', '9700')";

describe("[D7] a damaged file", () => {
  it("is noted for its own object and namespace, after no other error, and within a bound", () => {
    const address = { namespace: "n", region: "weur" };
    onTestFinished(displaceNotes);
    noteDamage("acceptor", { ...address, plan: "p" }, corrupt, 1_000);
    noteDamage("peer", address, new Error("file is not a database: SQLITE_NOTADB"), 2_000);
    noteDamage("checker", address, new Error("SQLITE_FULL"), 2_000);
    noteDamage("client", { ...address, namespace: "other" }, corrupt, 2_000);
    expect(damagedFilesOf("n", 3_000)).toEqual({ "acceptor n/weur/p": 2_000, "replica n/weur": 1_000 });

    displaceNotes();
    expect(damagedFilesOf("n", 3_000)).toEqual({});
  });

  it("is noted by the caller of its object", async () => {
    onTestFinished(displaceNotes);
    const log = vi.spyOn(console, "error").mockReturnValue();
    onTestFinished(() => log.mockRestore());
    const call = callAndNoteFailure("acceptor", { namespace: "n", region: "weur" }, async () =>
      Promise.reject(corrupt),
    );
    await expect(call).rejects.toBe(corrupt);
    expect(Object.keys(damagedFilesOf("n", Date.now()))).toEqual(["acceptor n/weur"]);
  });

  it("of an acceptor is reported until the acceptor is replaced, although no call fails meanwhile", async () => {
    const { deployment, gateway } = await initialized();
    failCall(deployment, "acceptor");
    await deployment.pass(600_000);
    expect(await kindsAt(gateway)).toEqual(["damaged-acceptor weur"]);
    expect(await deployment.until(acceptorReport(gateway.context))).toMatchObject({ needsRepair: true });

    await gateway.change(first);
    expect(await kindsAt(gateway)).toEqual([]);
    expect(await deployment.until(acceptorReport(gateway.context))).toMatchObject({ needsRepair: false });
  });

  it.each([
    ["acceptor", "damaged-acceptor weur"],
    ["client", "damaged-file weur"],
    ["checker-status", "damaged-file weur"],
  ] as const)("behind the port %s is not reported after its region was emptied", async (port, kind) => {
    const { deployment, gateway } = await initialized();
    failCall(deployment, port);
    expect(await kindsAt(gateway)).toEqual([kind]);

    deployment.wipe("weur");
    await deployment.pass(5_000);
    expect(new Set(await kindsAt(gateway))).toEqual(new Set(["lost-acceptor weur"]));
  });

  it("of _system turns the monitor of any namespace red, and stands once in its own status", async () => {
    const site = new Site();
    site.env = {};
    await site.must("PUT /ns/n/kv/a", "1");
    await site.createToken("t", "n");
    expect(await site.poll("GET /ns/n/monitor", null)).toMatchObject({ status: 200 });

    failCall(site.deployment, "acceptor", "_system");
    const { status, text } = await site.poll("GET /ns/n/monitor", null);
    expect([status, text]).toEqual([503, expect.stringContaining("replace weur --force --namespace _system")]);
    expect((await site.must<StatusJson>("GET /ns/_system/status")).warningDetails).toHaveLength(1);
  });
});

describe("only the operator repairs", () => {
  it("[D4] a damaged vote, although the other regions answer for it", async () => {
    const { deployment, gateway } = await initialized();
    await gateway.must("PUT /decisions/d", "1700");
    await deployment.pass(1_000);
    deployment.acceptorSql("weur").all(changeVote);
    deployment.restart("weur");

    for (const _ of [1, 2]) {
      expect((await deployment.gateway("weur").must("PUT /decisions/d", "late")).json["value"]).toBe("1700");
      await deployment.pass(600_000);
      expect(await kindsAt(gateway)).toContain("damaged-acceptor weur");
    }
    await gateway.change(first);
    expect(await kindsAt(gateway)).toEqual([]);
  });

  it("a lost region, with one command", async () => {
    const { deployment, gateway, http, must } = setUp();
    await http("PUT n/kv/a", "1");
    deployment.wipe("weur");
    await http("PUT n/kv/a", "2");
    await deployment.pass(600_000);
    expect(await kindsAt(gateway)).toContain("lost-acceptor weur");

    await must("regions replace weur --namespace n");
    expect(await kindsAt(gateway)).toEqual([]);
  });
});

describe("the limits that the manual names", () => {
  it("[D7] SQLite drops a damaged write-ahead log without an error", () => {
    const directory = mkdtempSync(join(tmpdir(), "synod-wal-"));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const [running, crashed] = [join(directory, "running"), join(directory, "crashed")];
    const sql = new NodeSql(running);
    for (const statement of ["PRAGMA journal_mode = WAL", "CREATE TABLE votes (value)"]) sql.all(statement);
    for (const value of ["earlier", "last"]) sql.all("INSERT INTO votes VALUES (?)", value);

    const log = readFileSync(`${running}-wal`);
    log.write("X", log.lastIndexOf("last"));
    copyFileSync(running, crashed);
    writeFileSync(`${crashed}-wal`, log);
    const restarted = new NodeSql(crashed);
    expect(restarted.all("SELECT value FROM votes")).toEqual([{ value: "earlier" }]);
    for (const one of [sql, restarted]) one.close();
  });

  /** Writes `new`. All processes crash before the replica of enam has stored it, and its acceptor is then damaged. */
  async function afterCrash(damage: "write-ahead log" | "vote", weur: "has voted" | "has missed it") {
    const operator = setUp();
    const { deployment, http } = operator;
    const snapshot = (name: string): (() => void) => {
      const sql = deployment.databases.get(name) ?? expect.fail(name);
      const earlier = sql.serialize();
      return () => sql.replaceFile(earlier);
    };
    await http("PUT n/kv/k", "old");
    await deployment.pass(30_000);
    const [resetReplica, resetAcceptor] = [snapshot("replica n/enam"), snapshot("acceptor n/enam")];

    if (weur === "has missed it") deployment.down.add("weur");
    await http("PUT n/kv/k", "new");
    for (const region of first) deployment.restart(region);
    resetReplica();
    if (damage === "write-ahead log") resetAcceptor();
    else deployment.acceptorSql("enam").all("UPDATE votes SET value = replace(value, 'new', 'wen')");
    deployment.down.clear();
    return { ...operator, read: async () => deployment.gateway("enam").send("GET /kv/k") };
  }

  it.each([
    ["write-ahead log", "has voted"],
    ["vote", "has missed it"],
  ] as const)("[D4] [D7] a damaged %s and a crash lose no write if the third region %s", async (damage, weur) => {
    const { read } = await afterCrash(damage, weur);
    expect((await read()).text).toBe("new");
  });

  it.each([false, true])(
    "[D7] a damaged write-ahead log and a crash lose a write that one other region has missed (a region is lost: %s)",
    async (isLost) => {
      const { deployment, read } = await afterCrash("write-ahead log", "has missed it");
      if (isLost) deployment.wipe("wnam");
      expect((await read()).text).toBe("old");
    },
  );

  it("[D4] a damaged vote of the log, a crash and a lost region stop the namespace, and its recovery loses the write", async () => {
    const { deployment, read, run, must } = await afterCrash("vote", "has missed it");
    deployment.wipe("wnam");
    expect((await read()).status).toBe(503);

    // Two acceptors still have their data, so the first run can only save the survivors. It would repeat its failing
    // read for 30 s of real time.
    const withoutRetries: Kill = (request) =>
      request.url.endsWith("/backup") ? refusal(503, "no-quorum") : isChange(request);
    expect((await run("recover b --namespace n --yes", withoutRetries)).text).toContain(
      "the replica of n in enam is saved",
    );
    deployment.wipe("enam");
    await must("recover b --namespace n --yes");
    expect((await read()).text).toBe("old");
  });
});
