/** What `synod backup` and `synod restore` do without flags, what they refuse to guess, and their exit codes. */
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { backupName } from "../../../../src/backup/archive.ts";
import { encodeManifest } from "../../../../src/backup/manifest.ts";
import { finishedManifest } from "../../../../src/backup/read.ts";
import { directoryArchive } from "../../../../src/cli/backup/directory.ts";
import { advisedIn, isChange, refusal, setUp, type Kill } from "../../../unit/backup/operator.ts";

const foldersIn = (directory: string): readonly string[] => readdirSync(directory).filter((name) => name[0] !== ".");

const notRoot: Kill = ({ url }) => url.includes("/ns/_system/") && refusal(403, "forbidden");

/** `default` and `shop` have the value `old`, and there is an API token. */
async function withTwo() {
  const operator = setUp();
  for (const name of ["default", "shop"]) await operator.fill(name, "old");
  await operator.createToken("saved");
  /** Expects a failure without a request that changes something. @returns the message. */
  const refused = async (line: string): Promise<string> => {
    const { code, text, isKilled } = await operator.run(line, isChange);
    expect([code > 0, isKilled], text).toEqual([true, false]);
    return text;
  };
  return { ...operator, refused };
}

describe("synod backup", { timeout: 300_000 }, () => {
  it("saves every namespace, unless one is named", async () => {
    const { must } = await withTwo();
    for (const line of ["backup plain", "backup all --all", "backup one --namespace shop"]) await must(line);
    vi.stubEnv("SYNOD_NAMESPACE", "shop");
    onTestFinished(() => void vi.unstubAllEnvs());
    expect(await must("backup variable")).toContain("--all saves every namespace");
    await must("backup both --all");
    for (const name of ["plain", "all", "both"]) expect(foldersIn(name)).toEqual(["_system", "default", "shop"]);
    for (const name of ["one", "variable"]) expect(foldersIn(name)).toEqual(["_system", "shop"]);
  });

  it("saves what a limited token can, and fails for the API tokens unless they were not asked for", async () => {
    const { run, must } = await withTwo();
    const limited: Kill = async (request) =>
      request.url.includes("/ns/default/backup") ? refusal(403, "forbidden") : notRoot(request);
    const { code, text } = await run("backup b", limited);
    expect([code, foldersIn("b"), text]).toEqual([1, ["shop"], expect.stringContaining("--no-tokens")]);
    for (const flags of ["--no-tokens", "--namespace shop"])
      expect((await run(`backup b ${flags}`, limited)).code).toBe(0);
    expect((await run("backup b --no-tokens --all", limited)).code).toBe(2);
    // The token has lost a permission that earlier backups had.
    await must("backup b");
    expect((await run("backup b --no-tokens", limited)).code).toBe(2);
  });

  it("still saves default if the list of namespaces cannot be read", async () => {
    const { run } = await withTwo();
    const { code } = await run(
      "backup b --no-tokens",
      ({ url }) => url.includes("/namespaces") && refusal(503, "no-quorum"),
    );
    expect([code, foldersIn("b")]).toEqual([3, ["default"]]);
  });

  it("hides a new or empty directory from git, but not one that is in use", async () => {
    const { must, run } = await withTwo();
    for (const name of ["empty", "committed"]) mkdirSync(name);
    writeFileSync("committed/README", "");
    for (const name of ["new/below", "empty", "committed"]) await must(`backup ${name}`);
    const git = (...args: string[]) =>
      execFileSync("git", args, { encoding: "utf8", env: { PATH: process.env["PATH"] } });
    git("init", "--quiet", "--initial-branch=main");
    const added = git("add", "--all", "--dry-run");
    expect(added).toMatch(/committed\/shop\/.*manifest/);
    expect(added).not.toMatch(/new\/|empty\//);
    expect((await run("backup monday")).text).toContain("To commit them anyway, delete monday/.gitignore");
    expect((await run("backup monday")).text).not.toContain(".gitignore");
  });
});

describe("synod restore", { timeout: 300_000 }, () => {
  it("asks which namespace, and never advises --all beside --replace", async () => {
    const { http, fill, run, must, refused } = await withTwo();
    await must("backup b");
    for (const name of ["default", "shop"]) await fill(name, "new");
    // Both have data, so `--all` would be refused too.
    expect(await refused("restore b")).toMatch(/default, shop.*--namespace/);
    for (const line of ["restore b", "restore b --replace", "restore b --namespace copy --replace"])
      expect(await refused(line)).not.toContain("--all");
    const { text } = await run("restore b --all");
    expect(advisedIn(text)).toBe("restore b --namespace shop --replace");
    await must(`restore b --backup shop/${readdirSync("b/shop")[0]} --replace`);
    expect([await http("GET default/kv/k"), await http("GET shop/kv/k")]).toEqual(["new", "old"]);
  });

  it.each([0, 3])("[Y26] does not take a backup from after a loss, with %i further writes", async (writes) => {
    const { http, fill, must, save, wipeAll, refused } = await withTwo();
    await fill("shop", "good");
    await must("backup b");
    wipeAll();
    for (let count = 0; count <= writes; count += 1) await fill("shop", "stray");
    await save("backup b --namespace shop");
    const [good] = readdirSync("b/shop");
    expect(await refused("restore b --all --replace")).toMatch(new RegExp(`--backup[^]*shop/${good} +older: 1 key`));
    await must("restore b --from shop --namespace one --backup latest");
    await must(`restore b --from shop --namespace two --backup ${good}`);
    await must("restore b --from shop --namespace three --backup before-loss");
    const values = [await http("GET one/kv/k"), await http("GET two/kv/k"), await http("GET three/kv/k")];
    expect(values).toEqual(["stray", "good", "good"]);
    writeFileSync(`b/shop/${good}/manifest.json`, "{");
    if (writes === 0) expect(await refused("restore b --all --replace")).toContain("from before a loss");
  });

  it("[Y26] does not choose among the backups of two losses", async () => {
    const { fill, save, wipeAll, refused } = await withTwo();
    for (const value of ["first", "second", "third"]) {
      await fill("shop", value);
      await save("backup b --namespace shop --no-tokens");
      wipeAll();
    }
    const text = await refused("restore b --backup before-loss");
    expect(text).toContain("several deployments");
    expect(text).not.toContain("synod restore");
  });

  it("[Y26] does not advise an abandoned history if the latest one is lost too", async () => {
    const { http, fill, createToken, run, must, save, wipeAll, refused } = await withTwo();
    await must("backup b --namespace shop");
    wipeAll();
    await fill("shop", "real");
    await createToken("real");
    await save("backup b --namespace shop");
    wipeAll();
    const text = await refused("restore b");
    expect(text).toContain("it may be the one that you need");
    expect(text).not.toContain("synod restore");
    // The older history has tokens that were given up.
    expect((await run("restore b --backup before-loss --replace")).code).toBe(1);
    expect(await http("GET default/tokens")).toContain('"tokens":[]');
  });

  it("[Y26] does not choose between two deployments that took turns in one directory", async () => {
    const { fill, save, wipeAll, refused } = await withTwo();
    await save("backup b --namespace shop --no-tokens");
    const [early = ""] = readdirSync("b/shop");
    wipeAll();
    await fill("shop", "other");
    await save("backup b --namespace shop --no-tokens");
    const manifest = await finishedManifest(directoryArchive("b"), { namespace: "shop", name: early });
    const time = manifest.time + 3_600_000;
    const late = `b/shop/${backupName(time, manifest.revision)}`;
    cpSync(`b/shop/${early}`, late, { recursive: true });
    writeFileSync(`${late}/manifest.json`, await encodeManifest({ ...manifest, time }));
    expect(await refused("restore b --backup before-loss --replace")).toContain("several deployments");
  });

  it.each([
    ["a token", "backup b"],
    ["no token", "backup b --namespace _system"],
  ])("[Y26] repairs the data although the API tokens were lost twice, with %s since", async (since, backup) => {
    const { http, fill, createToken, run, must, save, wipeAll } = await withTwo();
    await must("backup b");
    wipeAll();
    await must("restore b --all --no-tokens");
    await createToken("real");
    await save("backup b");
    const good = readdirSync("b/_system").at(-1) ?? "";
    wipeAll();
    await fill("shop", "stray");
    if (since === "a token") await createToken("stopgap");
    await run(backup);
    const { code, text } = await run("restore b --all --backup before-loss --replace --other-history");
    expect([code, await http("GET shop/kv/k"), text]).toEqual([1, "old", expect.stringContaining(`_system/${good}`)]);
    await must(advisedIn(text).replace("NAME", good));
    expect(await http("GET default/tokens")).toContain('"real"');
  });

  it("[Y27] asks about the jobs of a copy, but not in place or in a recovery", async () => {
    const { http, send, must, wipeAll, refused } = await withTwo();
    const job = { queue: "pulled", data: 1 };
    await send("PUT", "ns/shop/schedules/leap", { cron: "0 0 29 2 *", zone: "UTC", job });
    for (const name of ["default", "shop"]) await send("PUT", `ns/${name}/queues/pulled`, { attempts: 2 });
    await must("backup b");
    const isPaused = async (path: string) => (await http(`GET ${path}`)).includes('"paused":true');

    await must("restore b --from default --namespace plain");
    expect(await refused("restore b --from shop --namespace copy")).toMatch(
      /--jobs pause.*--jobs run.*waited.*run again/,
    );
    await must("restore b --from shop --namespace copy --jobs pause");
    await must("restore b --from shop --namespace moved --jobs run");
    await must("restore b --namespace shop --replace");
    for (const name of ["copy", "moved", "shop"])
      expect(await isPaused(`${name}/schedules/leap`), name).toBe(name === "copy");
    expect(await isPaused("copy/queues/pulled")).toBe(false);

    wipeAll();
    expect(await refused("restore b --all")).toMatch(/- shop: the backup has schedules/);
    await must("recover b --yes");
    expect(await isPaused("shop/schedules/leap")).toBe(false);

    // A test server gets the backup, and later gets it again.
    wipeAll();
    await must("restore b --namespace shop --jobs pause");
    expect(await refused("restore b --namespace shop --replace")).toContain("--jobs pause");
  });

  it("[Y10] restores the data, and fails for API tokens that it leaves out unless they were not asked for", async () => {
    const { http, createToken, run, must, wipeAll } = await withTwo();
    await must("backup b");
    // In place, the present tokens are the saved ones.
    await must("restore b --all --replace");
    expect((await run("restore b --all --replace", notRoot)).code).toBe(1);
    wipeAll();
    await createToken("own");
    const { code, text } = await run("restore b --all");
    expect([code, await http("GET shop/kv/k")]).toEqual([1, "old"]);
    for (const flags of ["--all --no-tokens", "--namespace shop --replace"]) await must(`restore b ${flags}`);
    await must("restore b --namespace shop --replace --backup before-loss --other-history");
    expect(await http("GET default/tokens")).toContain('"own"');
    await must(advisedIn(text));
    expect(await http("GET default/tokens")).toContain('"saved"');
    await must("restore b --all");
  });

  it("[Y6] restores all else, and fails, if a decision keeps another value", async () => {
    const { http, run, must, wipeAll } = await withTwo();
    await http("PUT shop/decisions/d", "ada");
    await must("backup b --namespace shop");
    wipeAll();
    await http("PUT shop/decisions/d", "eve");
    const { code, text } = await run("restore b --other-history");
    expect([code, text]).toEqual([1, expect.stringMatching(/shop is restored, except that 1 decision .*"d"/)]);
    expect([await http("GET shop/kv/k"), await http("GET default/tokens")]).toEqual([
      "old",
      expect.stringContaining('"saved"'),
    ]);
  });
});

describe("synod recover", { timeout: 300_000 }, () => {
  it("recovers the data without the root token, and fails unless one namespace was named", async () => {
    const { http, run, must, wipeAll } = await withTwo();
    await must("backup b");
    wipeAll();
    expect((await run("recover b --yes --namespace default", notRoot)).code).toBe(0);
    expect([(await run("recover b --yes", notRoot)).code, await http("GET shop/kv/k")]).toEqual([1, "old"]);
  });

  it("recovers from a survivor, and fails, if only a damaged backup may have some decisions", async () => {
    const { deployment, lost, http, fill, run, must } = await withTwo();
    await must("backup b --namespace shop");
    await fill("shop", "new");
    writeFileSync(`b/shop/${readdirSync("b/shop")[0]}/manifest.json`, "{");
    for (const region of lost) deployment.wipe(region);
    const { code, text } = await run("recover b --yes --namespace shop");
    expect([code, text]).toEqual([1, expect.stringContaining("only a damaged backup has")]);
    expect([await http("GET shop/kv/k"), existsSync("synod-rescue")]).toEqual(["new", false]);
  });
});
