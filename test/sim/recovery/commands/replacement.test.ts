/** What `synod restore --replace` saves and says before it drops data. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { advisedIn, isChange, refusal, setUp, type Kill } from "../../../unit/backup/operator.ts";

/** The directory `b` has a backup of the namespace `n` with the value `old`. The namespace has the value `new`. */
async function withBackup() {
  const operator = setUp();
  const { http, must } = operator;
  await http("PUT n/kv/k", "old");
  await must("backup b --namespace n --no-tokens");
  await http("PUT n/kv/k", "new");
  return { ...operator, value: async () => http("GET n/kv/k") };
}

const isSaving = ({ url }: Request): boolean => new URL(url).pathname.endsWith("/backup");

describe("synod restore --replace", { timeout: 300_000 }, () => {
  it("[Y24] prints a command that still works after a second run", async () => {
    const { must, value } = await withBackup();
    const text = await must("restore b --replace");
    expect(text).not.toContain("earlier copy");
    expect(await must("restore b --replace")).toContain("take an earlier copy");
    expect(await value()).toBe("old");
    await must(advisedIn(text));
    expect(await value()).toBe("new");
    expect(readFileSync("synod-replaced/.gitignore", "utf8")).toBe("*\n");
  });

  it("[Y24] has finished its copy before its first change", async () => {
    const { run, must } = await withBackup();
    expect((await run("restore b --replace", isChange)).isKilled).toBe(true);
    expect(await must("backup verify synod-replaced")).toContain("verified: 1 key");
  });

  it("[Y24] makes a copy that no later restore or recovery takes for the newest backup", async () => {
    const { must, value, wipeAll } = await withBackup();
    for (const line of ["restore . --replace", "restore . --replace"]) await must(line);
    expect(await value()).toBe("old");
    wipeAll();
    await must("recover . --yes");
    expect(await value()).toBe("old");
  });

  it("still finds the backups of a namespace that has the name of the folder for copies", async () => {
    const { http, must } = setUp();
    await http("PUT synod-replaced/kv/k", "old");
    await must("backup b --namespace synod-replaced");
    expect(await must("restore b --replace")).toContain("restored into synod-replaced");
  });

  it("[Y24] refuses another history until it is accepted, and its decisions then outlast the undoing", async () => {
    const { http, run, must, value, wipeAll } = await withBackup();
    await http("PUT n/decisions/d", "staging");
    await must("backup b --namespace n --no-tokens");
    wipeAll();
    await http("PUT n/decisions/own", "production");
    // A namespace that has only decisions counts as empty, so this needs no `--replace`.
    expect(await run("restore b", isChange)).toMatchObject({ code: 1, isKilled: false });
    await http("PUT n/kv/k", "production");
    for (const line of ["restore b --replace", "restore b --replace --no-copy"]) {
      const { code, text, isKilled } = await run(line, isChange);
      expect([code, isKilled, text]).toEqual([1, false, expect.stringMatching(/- n: .*--other-history accepts it/)]);
    }
    await must(advisedIn(await must("restore b --replace --other-history")));
    expect([await value(), await http("GET n/decisions/d")]).toEqual([
      "production",
      expect.stringContaining("staging"),
    ]);
  });

  it("[Y24] with --all, names all namespaces, all flags and the case of a total loss before it changes one", async () => {
    const { fill, run, must, wipeAll } = await withBackup();
    for (const name of ["a", "z"]) await fill(name, "old");
    await must("backup b");
    wipeAll();
    for (const name of ["n", "z"]) await fill(name, "production");
    const { code, text, isKilled } = await run("restore b --all", isChange);
    expect([code, isKilled]).toEqual([1, false]);
    expect(text).toMatch(/- n, z: .*--other-history.*\n- n, z: .*--replace.*\nIf all regions have lost/);
  });

  it("[Y24] does not take the decisions of an interrupted restore for another history's data", async () => {
    const { http, run, must, value, wipeAll } = await withBackup();
    await http("PUT n/decisions/d", "ada");
    await must("backup b --namespace n --no-tokens");
    wipeAll();
    expect((await run("restore b", ({ url }) => url.endsWith("/finish"))).isKilled).toBe(true);
    await must("restore b");
    // The namespace now continues the backup's history.
    await http("PUT n/kv/k", "later");
    await must("restore b --replace");
    expect(await value()).toBe("new");
  });

  it("[Y10] does not save the API tokens, because it does not replace them", async () => {
    const { gateway, must } = await withBackup();
    const body = JSON.stringify({ name: "t", rules: [{ ns: "n", on: "keys", may: ["read"] }] });
    const headers = { "content-type": "application/json" };
    await gateway.fetch(new Request("http://synod.test/tokens", { method: "POST", headers, body }));
    await must("backup b --namespace n");
    expect(await must("restore b --replace")).toContain("API tokens of its own");
    expect(existsSync("synod-replaced/_system")).toBe(false);
  });

  it("neither saves nor asks for an unused namespace", async () => {
    const { must, wipeAll } = await withBackup();
    wipeAll();
    expect(await must("restore b --replace")).not.toContain("synod:");
    expect(existsSync("synod-replaced")).toBe(false);
  });

  it.each<[string, Kill]>([
    ["forbidden", (request) => isSaving(request) && refusal(403, "forbidden")],
    ["lost the state of the backup", (request) => isSaving(request) && refusal(410, "backup-gone")],
    ["unknown-semantics", (request) => isSaving(request) && refusal(503, "unknown-semantics")],
    ["EEXIST", () => (writeFileSync("synod-replaced", "a file in the way"), false)],
    ["no-quorum", (request) => isSaving(request) && refusal(503, "no-quorum")],
  ])("[Y24] drops nothing if it cannot save, and obeys --no-copy: %s", async (cause, fault) => {
    const { run, value } = await withBackup();
    const { code, text } = await run("restore b --replace --other-history", fault);
    expect(text).toMatch(new RegExp(`cannot be saved, .*--no-copy[^]*${cause}`));
    expect([code > 0, await value()]).toEqual([true, "new"]);
    expect([(await run("restore b --replace --other-history --no-copy", fault)).code, await value()]).toEqual([
      0,
      "old",
    ]);
  });

  it("[Y24] saves nothing with --no-copy, although it could", async () => {
    const { must, value } = await withBackup();
    await must("restore b --replace --no-copy");
    expect([await value(), existsSync("synod-replaced")]).toEqual(["old", false]);
  });

  it("[Y24] drops nothing if it cannot save", async () => {
    const { run, value } = await withBackup();
    const failsLater: Kill = ({ url }) => url.includes("/backup?cursor") && refusal(410, "backup-gone");
    expect((await run("restore b --replace --no-tokens", failsLater)).code).toBe(1);
    expect(await value()).toBe("new");
  });

  it("[Y24] drops nothing if an outage ends between the saving and the restore", async () => {
    const { run, value } = await withBackup();
    const outage: Kill = (request) => isSaving(request) && refusal(503, "no-quorum");
    expect((await run("restore b --replace", outage)).code).toBe(3);
    expect(await value()).toBe("new");
  });

  it("fills a namespace that an interrupted recovery has closed", async () => {
    const { deployment, lost, http, must, value } = await withBackup();
    for (const region of lost) deployment.wipe(region);
    await http("POST n/restore/acceptors");
    await must("restore b --replace");
    expect(await value()).toBe("old");
  });
});

it.each(["wnam,enam,oc", "eeur,apac,oc"])(
  "[F17] with the wrong list %s, a backup and a recovery give the value to deploy",
  { timeout: 300_000 },
  async (wrong) => {
    const { deploy, run } = await withBackup();
    for (const line of ["backup c --namespace n", "recover b --yes", "recover b --namespace n --yes"]) {
      deploy(wrong);
      const { code, text } = await run(line);
      expect(code, text).not.toBe(0);
      expect(text).toContain(`SYNOD_REGIONS = "${wrong};enam,weur,wnam"`);
      expect(text).not.toContain("lost");
    }
  },
);
