/** What `synod restore --replace` saves and says before it drops data, and the warning of `synod backup list`. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { first } from "../workers/features/regions/deployment.ts";
import { isChange, refusal, setUp, type Kill } from "./operator.ts";

/** The directory `b` has a backup of the namespace `n` with the value `old`. The namespace has the value `new`. */
async function withBackup() {
  const operator = setUp();
  const { deployment, http, must } = operator;
  await http("PUT n/kv/k", "old");
  await must("backup b --namespace n --no-tokens");
  await http("PUT n/kv/k", "new");
  const wipeAll = (): void => first.forEach((region) => deployment.wipe(region));
  return { ...operator, wipeAll, value: async () => http("GET n/kv/k") };
}

/** The printed command, without the `--url` that the fixture adds. */
const undoIn = (text: string): string => /synod (restore .*) --url/.exec(text)?.[1] ?? expect.fail(text);

const isSaving = ({ url }: Request): boolean => new URL(url).pathname.endsWith("/backup");

describe("synod restore --replace", { timeout: 300_000 }, () => {
  it("[Y24] prints a command that still works after a second run", async () => {
    const { must, value } = await withBackup();
    const text = await must("restore b --replace");
    expect(text).not.toMatch(/warning|earlier copy/);
    expect(await must("restore b --replace")).toContain("take an earlier copy");
    expect(await value()).toBe("old");
    expect(await must(undoIn(text))).not.toContain("warning");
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

  it("[Y24] warns of another history, whose decisions outlast the undoing", async () => {
    const { http, must, value, wipeAll } = await withBackup();
    await http("PUT n/decisions/d", "staging");
    await must("backup b --namespace n --no-tokens");
    wipeAll();
    await http("PUT n/kv/k", "production");
    const text = await must("restore b --replace");
    expect(text).toMatch(/another history than n .* decisions will stay in n for ever/);
    expect(text).not.toContain("Ctrl-C");
    await must(undoIn(text));
    expect([await value(), await http("GET n/decisions/d")]).toEqual([
      "production",
      expect.stringContaining("staging"),
    ]);
  });

  it("[Y24] with --all, warns of a later namespace before it changes the first", async () => {
    const { http, run, must, wipeAll } = await withBackup();
    await http("PUT a/kv/k", "old");
    await must("backup b --namespace a --no-tokens");
    wipeAll();
    await http("PUT n/kv/k", "production");
    const { text } = await run("restore b --all --replace", isChange);
    expect(text).toMatch(/^synod: warning: n\/\S+ is of another history/);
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

  it("neither saves nor warns for an unused namespace", async () => {
    const { must, wipeAll } = await withBackup();
    wipeAll();
    expect(await must("restore b --replace")).not.toContain("synod:");
    expect(existsSync("synod-replaced")).toBe(false);
  });

  it.each<[string, Kill]>([
    ["operator:backup", (request) => isSaving(request) && refusal(403, "forbidden")],
    ["lost the state of the backup", (request) => isSaving(request) && refusal(410, "backup-gone")],
    ["unknown-semantics", (request) => isSaving(request) && refusal(503, "unknown-semantics")],
    ["ENOTDIR", () => (writeFileSync("synod-replaced", "a file in the way"), false)],
  ])("[Y24] warns and goes on if it cannot save: %s", async (cause, fault) => {
    const { run, value } = await withBackup();
    const { code, text } = await run("restore b --replace", fault);
    expect([code, text]).toEqual([0, expect.stringMatching(`cannot be saved, .*${cause}`)]);
    expect(await value()).toBe("old");
  });

  it("[Y13] with --lost-majority, drops nothing if it cannot save", async () => {
    const { run, value } = await withBackup();
    const failsLater: Kill = ({ url }) => url.includes("/backup?cursor") && refusal(410, "backup-gone");
    expect((await run("restore b --replace --lost-majority --no-tokens", failsLater)).code).toBe(1);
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
    expect(await must("restore b --replace")).not.toContain("warning");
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

it("synod backup list names the histories of a namespace only if it has several", async () => {
  const { http, must, wipeAll } = await withBackup();
  await http("PUT other/kv/k", "old");
  for (const name of ["n", "other"]) await must(`backup b --namespace ${name} --no-tokens`);
  expect(await must("backup list b")).not.toContain("histor");
  wipeAll();
  await http("PUT n/kv/k", "staging");
  await must("backup b --namespace n --no-tokens");
  const [, second, third] = readdirSync("b/n");
  expect(await must("backup list b")).toMatch(
    new RegExp(
      `of n mix 2 histories.*\\n.*2 backups, the newest is ${second}\\n.*1 backup, the newest is ${third}\\n$`,
    ),
  );
});
