/** The commands `recover` and `restore` after a lost majority. */
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { limits } from "../../../../src/support/limits.ts";
import { addNamespace } from "../../../../workers/features/tokens/namespaces.ts";
import { AcceptorStorage } from "../../../../workers/objects/acceptor/storage/acceptor-storage.ts";
import { votePage } from "../../../../workers/features/decisions/acceptor-set/transfer.ts";
import { first, five } from "../../../unit/workers/features/regions/deployment.ts";
import { advisedIn, isChange, setUp, type Kill } from "../../../unit/backup/operator.ts";

describe("a recovery", { timeout: 300_000 }, () => {
  it.each([
    ["recover b --yes", first],
    ["recover b --yes", five],
  ])("[Y13] takes the newest source of each namespace: %s in %s", async (line, regions) => {
    const { http, must, loseMajority, expectNewest } = setUp(regions);
    await loseMajority();
    expect(await must(line)).toMatch(
      /ahead: .*\n {2}source: the surviving replica[^]*behind: .*\n {2}source: the backup/,
    );
    await expectNewest();
    // Y14
    await http("PUT ahead/kv/k", "later");
    await must(line);
    expect(await http("GET ahead/kv/k")).toBe("later");
  });

  it("[F17] changes nothing under a wrong list of regions", async () => {
    const { http, fill, must, run, deploy } = setUp();
    await fill("shop", "old");
    await must("backup b --namespace shop");
    await http("PUT shop/kv/k", "new");
    deploy("apac,oc,sam");
    for (const line of ["recover b --yes --namespace shop", "restore b --replace --namespace shop"]) {
      const changes: string[] = [];
      const { code, text } = await run(line, async (request) => {
        if (isChange(request)) changes.push(request.url);
        return false;
      }).catch((error: unknown) => ({ code: 1, text: String(error) }));
      expect({ code, changes }, text).toEqual({ code: 1, changes: [] });
      expect(text).toContain("SYNOD_REGIONS lacks a list");
    }
    deploy(first.join());
    expect(await http("GET shop/kv/k")).toBe("new");
  });

  it("[Y13] also recovers a namespace that has no backup", async () => {
    const { deployment, gateway, http, must, loseMajority } = setUp();
    await http("PUT unsaved/kv/k", "kept");
    await Promise.all([addNamespace(gateway.context, "unsaved"), deployment.pass(10_000)]);
    await loseMajority();
    await must("recover b --yes");
    expect(await http("GET unsaved/kv/k")).toBe("kept");
  });

  it("[Y13] completes after a kill before each request that changes something", async () => {
    const { run, loseMajority, expectNewest } = setUp();
    await loseMajority();
    const seen = new Set<string>();
    const isFirst: Kill = (request) => {
      const step = `${request.method} ${request.url.replace(/recover-[\w-]+/, "ID")}`;
      return isChange(request) && request.method !== "DELETE" && seen.size < seen.add(step).size;
    };
    for (let isKilled = true; isKilled;) {
      const ended = await run("recover b --yes", isFirst);
      ({ isKilled } = ended);
      expect(ended.code === 0, ended.text).toBe(!isKilled);
    }
    // Acceptors, beginning, page and switch of three namespaces, the decisions of two, and the missing names.
    expect(seen.size).toBe(15);
    await expectNewest();
  });

  it("[Y13] does not open an interrupted namespace without the directory that has its survivor", async () => {
    const { http, run, must, loseMajority } = setUp();
    await loseMajority();
    await run("recover b --yes --namespace ahead", ({ url }) => url.includes("/staged/"));
    expect(await run("recover other --yes --namespace ahead")).toMatchObject({
      code: 1,
      text: expect.stringMatching(/Give the directory of that run[^]*not recovered: ahead\n/) as unknown,
    });
    await must("recover b --yes --namespace ahead");
    expect(await http("GET ahead/kv/k")).toBe("new");
  });

  it.each(["a", "b", "c"])(
    "[D4] [Y13] keeps a survivor's other decisions if its row of %s is damaged, and says so",
    async (damaged) => {
      const { deployment, http, must, lost } = setUp();
      const ids = ["a", "b", "c"];
      await http("PUT n/kv/k", "v");
      for (const id of ids) await http(`PUT n/decisions/${id}`, "1700");
      const change = "UPDATE decisions SET value = replace(value, '1700', '9700') WHERE id = ?";
      deployment.acceptorSql("weur").all(change, `decision/${damaged}`);
      deployment.restart("weur");
      for (const region of lost) deployment.wipe(region);

      const saved = await deployment.until(
        votePage(deployment.gateway("weur").context, "weur", ids[ids.indexOf(damaged) - 1] ?? null),
      );
      expect(saved.decisions.map(({ id }) => id)).toEqual(ids.filter((id) => id > damaged));
      const text = await must("recover b --yes --namespace n");
      expect(text).toMatch(/a decision is missing[^]*may be lost: each decision whose vote in weur is damaged/);
      expect(text).not.toContain("verified");
      for (const id of ids) expect(await http(`GET n/decisions/${id}`)).toContain(id === damaged ? "404" : '"1700"');

      for (const line of ["backup verify b", "restore b --namespace copy --from n"])
        expect(await must(line), line).toContain("from weur alone, and may lack decisions");
    },
  );

  it("[Y13] reports a missing decision although the survivor's later pages are whole", async () => {
    const { deployment, http, must, lost } = setUp();
    const { messagePageBytes } = limits.log;
    const large = "v".repeat(limits.requests.decisionValueBytes);
    await http("PUT n/kv/k", "v");
    await http("PUT n/decisions/a", "1700");
    for (let at = 0; at <= messagePageBytes / large.length + 1; at += 1) await http(`PUT n/decisions/b${at}`, large);
    await deployment.pass(1_000);
    deployment.acceptorSql("weur").all("UPDATE decisions SET value = replace(value, '1700', '9700')");
    deployment.restart("weur");
    for (const region of lost) deployment.wipe(region);

    expect(await must("recover b --yes --namespace n")).toContain("a decision is missing");
  });

  it("[Y13] reports no missing decision if the survivor's damage is elsewhere", async () => {
    const { deployment, http, must, lost } = setUp();
    await http("PUT n/kv/k", "v");
    await http("PUT n/decisions/a", "1700");
    new AcceptorStorage(deployment.acceptorSql("weur")).recordDamage();
    deployment.restart("weur");
    for (const region of lost) deployment.wipe(region);

    expect(await http("GET n/status")).toContain("damaged-acceptor");
    expect(await must("recover b --yes --namespace n")).not.toContain("damaged");
  });

  it("[Y13] waits for a region that is busy for a while, before and after the plan", async () => {
    const { deployment, run, loseMajority, expectNewest } = setUp();
    await loseMajority();
    let looks = 0;
    const isBusy: Kill = ({ url }) => {
      if (!url.endsWith("/ns/behind/status")) return false;
      looks += 1;
      // The second look is the one for the plan.
      if ([1, 3, 4, 5, 6].includes(looks)) deployment.down.add("weur");
      else deployment.down.clear();
      return false;
    };
    const { code, text } = await run("recover b --yes", isBusy);
    expect([code, looks], text).toEqual([0, 7]);
    await expectNewest();
  });

  it("[Y13] changes nothing while the only survivor is silent, or cannot be saved", async () => {
    const { deployment, run, must, loseMajority, expectNewest } = setUp();
    await loseMajority();
    const changes: string[] = [];
    const record: Kill = (request) => isChange(request) && changes.push(request.url) < 0;
    deployment.down.add("weur");
    expect(await run("recover b --yes", record)).toMatchObject({
      code: 1,
      text: expect.stringMatching(/bring back weur[^]*not recovered: _system, ahead, behind/) as unknown,
    });
    deployment.down.clear();
    writeFileSync("file", "");
    expect((await run("recover file/b --yes --namespace ahead", record)).code).toBe(1);
    expect(changes).toEqual([]);
    await must("recover b --yes");
    await expectNewest();
  });

  it("[Y13] stops at a damaged backup that is newer than the survivor, and passes over an older one", async () => {
    const { http, run, loseMajority } = setUp();
    await loseMajority();
    for (const name of ["ahead", "behind"])
      writeFileSync(join("b", name, readdirSync(join("b", name))[0] ?? "", "00001.jsonl.gz"), "");
    const { code, text } = await run("recover b --yes");
    expect([code, text]).toEqual([1, expect.stringMatching(/may have the newest data[^]*not recovered: behind\n/)]);
    expect(await http("GET ahead/kv/k")).toBe("new");
  });

  it("restores what all regions have lost, and names a namespace that clients have written meanwhile", async () => {
    const { deployment, http, run, must } = setUp();
    for (const line of ["a/kv/k", "c/kv/k", "c/kv/k", "only/decisions/d"]) await http(`PUT ${line}`, "old");
    for (const name of ["a", "c", "only"]) await must(`backup b --namespace ${name}`);
    expect(await must("recover b")).toContain("needed no recovery");
    for (const region of first) deployment.wipe(region);
    await http("PUT c/kv/k", "new");
    await run("recover b --yes --namespace only", ({ url }) => url.endsWith("/decisions"));
    const { code, text } = await run("recover b --yes");
    expect([code, text]).toEqual([1, expect.stringContaining("not recovered: c\n")]);
    expect([await http("GET a/kv/k"), await http("GET c/kv/k")]).toEqual(["old", "new"]);
    expect(await http("PUT only/decisions/d", "eve")).toContain('"old"');
  });
});

describe("synod recover --backup", { timeout: 300_000 }, () => {
  it("[Y13] restores the named backup only after it has saved the newer data, and the newest of the others", async () => {
    const { http, must, loseMajority } = setUp();
    await loseMajority();
    const line = `recover b --yes --backup ahead/${readdirSync("b/ahead")[0]}`;
    expect(await must(line)).toContain("not used: the surviving replica in weur");
    expect([await http("GET ahead/kv/k"), await http("GET behind/kv/k")]).toEqual(["old", "new"]);
    expect(await http("GET default/tokens")).toContain('"tokens":[]');
    // Y14
    await http("PUT ahead/kv/k", "later");
    await must(line);
    await must("recover b");
    expect(await http("GET ahead/kv/k")).toBe("later");
    await must("restore b --from ahead --namespace one");
    expect(await http("GET one/kv/k")).toBe("new");
  });

  it("[Y13] changes no namespace that has its majority, and advises the restore that does", async () => {
    const { http, fill, run, must } = setUp();
    await fill("n", "old");
    await must("backup b");
    await fill("n", "new");
    const { code, text, isKilled } = await run(
      `recover b --yes --namespace n --backup ${readdirSync("b/n")[0]}`,
      isChange,
    );
    expect([code, isKilled]).toEqual([1, false]);
    await must(advisedIn(text));
    expect(await http("GET n/kv/k")).toBe("old");
  });

  it.each([
    ["--backup NAME", "needs NAMESPACE/NAME"],
    ["--backup ahead/missing", "no finished backup ahead/missing"],
    ["--backup ahead/NAME --namespace behind", "one backup of its own"],
    ["--backup ahead/NAME --backup ahead/another", "one backup of its own"],
  ])("refuses %s before any change", async (flags, cause) => {
    const { run, loseMajority } = setUp();
    await loseMajority();
    const line = `recover b --yes ${flags.replaceAll("NAME", readdirSync("b/ahead")[0] ?? "")}`;
    expect(await run(line, isChange)).toMatchObject({
      isKilled: false,
      text: expect.stringContaining(cause) as unknown,
    });
  });

  it("[Y27] pauses the schedules with --jobs pause", async () => {
    const { deployment, lost, http, send, must } = setUp();
    await send("PUT", "schedules/leap", { cron: "0 0 29 2 *", zone: "UTC", job: { queue: "q", data: 1 } });
    for (const region of lost) deployment.wipe(region);
    expect(await must("recover b --yes --jobs pause")).toContain("synod schedule resume leap");
    expect(await http("GET default/schedules/leap")).toContain('"paused":true');
  });
});

describe("synod restore", { timeout: 300_000 }, () => {
  it("does not put the copy of a survivor that is behind over newer data", async () => {
    const { http, must, loseMajority, expectNewest } = setUp();
    await loseMajority();
    await must("backup rescue --namespace behind --replica weur --no-tokens");
    await must("recover b --yes");
    expect(await must("restore rescue --all --replace")).toContain("not restored: behind was recovered");
    await expectNewest();
    await must("restore b --from behind --namespace copy");
    expect(await http("GET copy/kv/k")).toBe("new");
  });

  it("[Y14] --all skips the namespaces that an interrupted run has finished", async () => {
    const { deployment, http, run, must } = setUp();
    for (const name of ["a", "c", "d"]) {
      await http(`PUT ${name}/kv/k`, "old");
      await must(`backup b --namespace ${name}`);
    }
    for (const region of first) deployment.wipe(region);
    await run("restore b --all", ({ url }) => url.includes("/ns/d/restore/"));
    await http("PUT a/kv/k", "new");
    await http("DELETE c/kv/k");
    expect(await must("restore b --all")).not.toContain("--replace");
    expect([await http("GET a/kv/k"), await http("GET c/kv/k"), await http("GET d/kv/k")]).toEqual([
      "new",
      "404",
      "old",
    ]);
  });
});
