/** Which directories a local Synod accepts, their modes, and the regions with which it starts. */
import { execFileSync } from "node:child_process";
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { chooseRegions, openDataDirectory, type Requested } from "../../../src/launcher/data-directory.ts";
import { readRegions } from "../../../src/launcher/flags.ts";
import { allRegions, listsOf } from "../../../src/launcher/regions.ts";

it("[M13] a data directory keeps its lists and its spare regions, and accepts only more of them", async () => {
  const path = mkdtempSync(join(tmpdir(), "synod-data-"));
  onTestFinished(() => rmSync(path, { recursive: true }));
  const open = async (requested: Requested): Promise<unknown> => {
    await (await openDataDirectory(path, "cluster", requested)).keeper.release();
    return (JSON.parse(readFileSync(join(path, "synod.json"), "utf8")) as { format: number }).format;
  };
  const listsFor = (text?: string): string => listsOf(chooseRegions(path, "cluster", readRegions(text))).join(";");
  expect(await open({})).toBe(1);
  expect(await open({ ...readRegions("oc,me,afr; weur,enam,wnam"), spare: ["sam"] })).toBe(2);
  const lists = "oc,me,afr;wnam,enam,weur";
  expect([listsFor(), listsFor("me,afr,oc"), listsFor(lists)]).toEqual([lists, lists, lists]);
  expect(listsFor(`wnam,enam,weur;oc,me,sam;${lists}`)).toBe(`wnam,enam,weur;oc,me,sam;${lists}`);
  for (const wrong of ["wnam,enam,weur", "wnam,enam,weur;oc,me,afr", "oc,me,sam;oc,me,afr"]) {
    expect(() => listsFor(wrong)).toThrow(`regions ${lists}; it cannot be started with ${wrong}`);
  }
  expect(allRegions(chooseRegions(path, "cluster", { spare: ["oc", "apac"] })).join()).toBe(
    "oc,me,afr,wnam,enam,weur,sam,apac",
  );
});

it("accepts a new volume and leaves its mode, but creates directories for their owner alone", async () => {
  const volume = mkdtempSync(join(tmpdir(), "synod-data-"));
  onTestFinished(() => rmSync(volume, { recursive: true }));
  chmodSync(volume, 0o755);
  mkdirSync(join(volume, "lost+found"));
  writeFileSync(join(volume, ".DS_Store"), "");
  const [parent, created] = [join(volume, "parent"), join(volume, "parent/created")];
  for (const path of [volume, created]) await (await openDataDirectory(path, "single")).keeper.release();
  const modes = [volume, parent, created].map((path) => (statSync(path).mode & 0o777).toString(8));
  expect(modes).toEqual(["755", "700", "700"]);
});

it("git ignores a new data directory, and an existing one stays as it is", async () => {
  const project = mkdtempSync(join(tmpdir(), "synod-data-"));
  onTestFinished(() => rmSync(project, { recursive: true }));
  execFileSync("git", ["init", "--quiet"], { cwd: project });
  const untrackedAfterStart = async (): Promise<string> => {
    await (await openDataDirectory(join(project, "data"), "single")).keeper.release();
    return execFileSync("git", ["ls-files", "--others", "--exclude-standard"], { cwd: project, encoding: "utf8" });
  };
  expect(await untrackedAfterStart()).toBe("");
  // As after a first start that was killed before it wrote the description.
  rmSync(join(project, "data/synod.json"));
  expect(await untrackedAfterStart()).toBe("");
  rmSync(join(project, "data/.gitignore"));
  expect(await untrackedAfterStart()).toContain("data/synod.json");
});
