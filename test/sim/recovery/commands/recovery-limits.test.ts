/** A recovery that lacks something, or is not alone: permissions, a writable directory, other operators and histories. */
import fs, { cpSync, mkdirSync, readdirSync, renameSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { Readable } from "node:stream";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { timeOfBackup } from "../../../../src/backup/archive.ts";
import { writeBackup } from "../../../../src/backup/write.ts";
import { directoryArchive } from "../../../../src/cli/backup/directory.ts";
import { first, five } from "../../../unit/workers/features/regions/deployment.ts";
import { isChange, setUp, type Kill } from "../../../unit/backup/operator.ts";

/** The tests may run as root, whom no mode stops. */
function makeReadOnly(...paths: readonly string[]): void {
  const { access } = fs.promises;
  const denied = Object.assign(new Error("read-only"), { code: "EROFS" });
  const spy = vi
    .spyOn(fs.promises, "access")
    .mockImplementation(async (path, mode) =>
      paths.includes(String(path)) ? Promise.reject(denied) : access(path, mode),
    );
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });
}

const isRestart = ({ url }: Request): boolean => url.includes("/restore/acceptors");

it("[P11] a recovery restarts all namespaces first, so that their waits for the caches overlap", async () => {
  const { run, loseMajority } = setUp();
  await loseMajority();
  const steps: string[] = [];
  await run("recover b --yes", ({ url }) => {
    steps.push(...(/\/ns\/(?:ahead|behind)\/restore\/.*(acceptors|finish)/.exec(url)?.slice(1) ?? []));
    return false;
  });
  expect(steps).toEqual(["acceptors", "acceptors", "finish", "finish"]);
});

describe("the sources of a recovery", { timeout: 300_000 }, () => {
  it("[Y13] include the bucket, also in a second run", async () => {
    const { run, must, loseMajority, expectNewest } = setUp();
    await loseMajority();
    renameSync("b", "bucket");
    const line = "recover --stored --yes";
    expect((await run(line, ({ url }) => url.includes("/ns/ahead/restore/staged/"))).isKilled).toBe(true);
    await must(line);
    await expectNewest();
  });

  it("[Y13] are not added to a directory that is read-only", async () => {
    const { run, must, loseMajority, expectNewest } = setUp();
    await loseMajority();
    makeReadOnly("b");
    await run("recover b --yes", ({ url }) => url.includes("/ns/behind/restore/acceptors"));
    expect(await must("recover b --yes")).toContain("not used: the surviving replica in weur, at revision 2");
    expect([readdirSync("b/ahead").length, readdirSync("synod-rescue/ahead").length]).toEqual([1, 1]);
    await expectNewest();
  });

  it("[Y13] are all survivors, with the votes of each", async () => {
    const { deployment, lost, http, run, must } = setUp(five);
    await http("PUT n/kv/k", "old");
    deployment.down.add("eeur");
    await http("PUT n/kv/k", "new");
    await http("PUT n/decisions/d", "ada");
    for (const region of lost) deployment.wipe(region);
    deployment.down.clear();
    deployment.fate = ({ by }) => (by === "replica" ? "lost" : 0);
    await run("recover b --yes --namespace n", isRestart);
    deployment.fate = () => 0;
    for (const region of five) deployment.wipe(region);
    expect(await must("recover b --yes --namespace n")).toContain("the surviving replica in apac");
    expect([await http("GET n/kv/k"), await http("PUT n/decisions/d", "eve")]).toEqual([
      "new",
      expect.stringContaining('"ada"'),
    ]);
  });

  it("[Y6] give a decision the value of the latest backup, or else the highest vote", async () => {
    const { http, must } = setUp();
    const write = async (time: number, replica: string | null, line: object) => {
      const lines = [{ type: "decision", proposal: `p${time}`, ...line }];
      const page = async () => ({ time, slot: 1, revision: 2, logTime: 1, lines, cursor: null });
      await writeBackup({ namespace: "n", replica, page }, directoryArchive("b"));
    };
    // A stored backup may have an open proposal without its ballot.
    await write(1, null, { id: "saved", value: "open" });
    await write(2, null, { id: "saved", value: "chosen" });
    await write(3, "eeur", { id: "voted", value: "chosen", ballot: [2, "p", "i"] });
    await write(4, "apac", { id: "voted", value: "open", ballot: [1, "p", "i"] });
    await must("recover b --yes");
    for (const id of ["saved", "voted"]) expect(await http(`PUT n/decisions/${id}`, "eve"), id).toContain('"chosen"');
  });

  it("[Y16] are of one history, which only the operator chooses", async () => {
    const { deployment, lost, http, run, must, save } = setUp();
    for (let writes = 0; writes < 3; writes += 1) await http("PUT n/kv/k", "first");
    await must("backup b --namespace n");
    for (const region of first) deployment.wipe(region);
    await http("PUT n/kv/k", "second");
    await save("backup b --namespace n");
    for (const region of lost) deployment.wipe(region);
    const { code, text } = await run("recover b --yes --namespace n", isChange);
    expect([code, text]).toEqual([1, expect.stringMatching(/different histories.*--backup/s)]);
    await must(`recover b --yes --namespace n --backup ${readdirSync("b/n")[1]}`);
    expect(await http("GET n/kv/k")).toBe("second");
  });
});

describe("a recovery changes nothing", { timeout: 300_000 }, () => {
  it.each([
    ["the input ends without an answer", []],
    ["the operator declines", ["not yet\n"]],
  ])("[Y13] if %s", async (_, input) => {
    const { run, loseMajority } = setUp();
    await loseMajority();
    const stdin = vi.spyOn(process, "stdin", "get").mockReturnValue(Readable.from(input) as typeof process.stdin);
    onTestFinished(() => stdin.mockRestore());
    expect(await run("recover b", isChange)).toMatchObject({ code: 1, isKilled: false });
  });

  it.each([
    [1, "changed while they were saved"],
    [2, "changed since the plan was made"],
  ])("[Y13] if status number %i shows a survivor ahead of its copy", async (which, cause) => {
    const { gateway, run, loseMajority } = setUp();
    await loseMajority();
    let statuses = 0;
    const advanced: Kill = async (request) => {
      if (!request.url.endsWith("/status") || (statuses += 1) !== which) return isChange(request);
      const response = await gateway.fetch(request);
      return new Response((await response.text()).replaceAll('"revision":3,', '"revision":4,'), response);
    };
    const { code, text, isKilled } = await run("recover b --yes --namespace ahead", advanced);
    expect([code, isKilled, text]).toEqual([1, false, expect.stringContaining(cause)]);
  });
});

describe("a second operator", { timeout: 300_000 }, () => {
  it.each([
    [3, 0, /works again, so it keeps its data/],
    [2, 1, /restored with the data of revision 2, and lacks the later writes in ahead\//],
  ])("[Y14] finishes first, with the data of revision %i", async (revision, code, message) => {
    const { gateway, http, run, loseMajority } = setUp();
    await loseMajority();
    const revisionTime = timeOfBackup(readdirSync("b/ahead")[0] ?? "");
    const other = `http://synod.test/ns/ahead/restore/staged/recover-${revision}-${revisionTime}-other`;
    const send = async (method: string, url: string, body: object) => {
      const init = { method, headers: { "content-type": "application/json" }, body: JSON.stringify(body) };
      expect((await gateway.fetch(new Request(url, init))).status).toBe(200);
    };
    const ended = await run("recover b --yes --namespace ahead", async ({ url }) => {
      if (!url.includes("/staged/")) return false;
      await send("PUT", other, { revision, logTime: 1 });
      await send("POST", `${other}/finish`, { pages: 0 });
      await http("PUT ahead/kv/k", "later");
      return false;
    });
    expect([ended.code, ended.text]).toEqual([code, expect.stringMatching(message)]);
    const again = await run("recover b --namespace ahead");
    expect([again.code, again.text.includes("lacks the later writes")]).toEqual([code, code === 1]);
    expect(await http("GET ahead/kv/k")).toBe("later");
  });
});

it("[Y13] a restart with the revision of a backup loses no newer data, and waits for a silent replica", async () => {
  const { deployment, http, loseMajority } = setUp();
  await loseMajority();
  expect(await http("POST ahead/restore/acceptors?revision=2")).toBe("409");
  deployment.fate = ({ port, to }) => (port === "client" && to.region === "weur" ? "lost" : 0);
  expect(await http("POST ahead/restore/acceptors?revision=100")).toBe("503");
  deployment.fate = () => 0;
  expect(await http("POST ahead/restore/acceptors?revision=3")).toContain('"closed":true');
}, 300_000);

describe("synod restore", { timeout: 300_000 }, () => {
  it("of one namespace fails the second time, because the namespace is not empty", async () => {
    const { http, run, must } = setUp();
    await http("PUT n/kv/k", "old");
    await must("backup b --namespace n");
    expect((await run("restore b --namespace n")).code).toBe(1);
    await must("restore b --namespace copy");
    expect(await run("restore b --namespace copy")).toMatchObject({
      code: 1,
      text: expect.stringContaining("restored from this backup already") as unknown,
    });
  });

  it("takes the name of a renamed folder for the namespace, and says so", async () => {
    const { http, must } = setUp();
    await http("PUT shop/kv/k", "old");
    await must("backup b --namespace shop");
    await http("PUT shop/kv/k", "new");
    mkdirSync("c");
    cpSync("b/shop", "c/staging", { recursive: true });
    expect(await must("restore c --all --replace")).toMatch(
      /backups of shop in c.staging count for the namespace staging/,
    );
    expect([await http("GET shop/kv/k"), await http("GET staging/kv/k")]).toEqual(["new", "old"]);
  });
});

it("[G42] a read names synod doctor if all calls fail outright", async () => {
  const { deployment, gateway } = setUp();
  deployment.fate = () => "lost";
  for (const path of ["/kv/k", "/decisions/d"])
    expect((await gateway.send(`GET ${path}`)).json["detail"], path).toMatch(/answer.*Run synod doctor/);
});

it("[G42] synod regions advises a recovery for lost data, but not for failed calls", async () => {
  const { deployment, http, run } = setUp();
  const lost = ["enam", "weur"];
  await http("PUT n/kv/k", "v");
  for (const region of lost) deployment.down.add(region);
  expect((await run("regions --namespace n")).text).toMatch(/no majority answers in time[^;]*region back\n/);
  deployment.down.clear();
  for (const region of lost) deployment.wipe(region);
  expect((await run("regions --namespace n")).text).toContain("the majority is lost: run synod recover DIR");
});
