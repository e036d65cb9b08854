/** An operator in a disaster types `synod restore DIR`, and then only what each message advises. */
import { Readable } from "node:stream";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { advisedIn, setUp } from "../../../unit/backup/operator.ts";

const tenants = ["blog", "default", "shop"];

/** Three tenants with a key, a decision and a schedule each, an API token, and two backups in `directory`. */
async function withTenants(directory = "b") {
  const operator = setUp();
  const { deployment, http, send, fill, createToken, run, must } = operator;
  for (const name of tenants) await fill(name, "older");
  await must(`backup ${directory}`);
  for (const name of tenants) {
    await fill(name, "good");
    await http(`PUT ${name}/decisions/paid`, "ada");
    await send("PUT", `ns/${name}/schedules/leap`, { cron: "0 0 29 2 *", zone: "UTC", job: { queue: "q", data: 1 } });
  }
  await createToken("saved");
  await must(`backup ${directory}`);
  await deployment.pass(60_000);

  /** @param meanwhile runs before each command. @returns the commands that were typed. */
  const follow = async (first: string, meanwhile?: (typed: number) => Promise<unknown>, read = advisedIn) => {
    const typed: string[] = [];
    for (let line = first; ;) {
      await meanwhile?.(typed.length);
      typed.push(line);
      const { code, text } = await run(line);
      if (code === 0) {
        for (const [, name, namespace] of text.matchAll(/synod schedule resume (\S+) --namespace (\S+)/g))
          await http(`POST ${namespace}/schedules/${name}/resume`);
        return typed;
      }
      expect(typed.length, `${typed.join("\n")}\n${text}`).toBeLessThan(3);
      if (read === advisedIn) expect(text.match(/^ {2}synod /gm), `one command is advised: ${text}`).toHaveLength(1);
      line = read(text);
    }
  };
  const expectTenant = async (name: string, value: string): Promise<void> => {
    expect(await http(`GET ${name}/kv/k`), name).toBe(value);
    expect(await http(`PUT ${name}/decisions/paid`, "eve"), name).toContain('"ada"');
    expect(await http(`GET ${name}/schedules/leap`), name).toContain('"paused":false');
  };
  const expectAll = async (value: string): Promise<void> => {
    for (const name of tenants) await expectTenant(name, value);
    expect(await http("GET default/tokens")).toContain('"saved"');
    expect(await http("GET default/namespaces")).toMatch(/blog.*default.*shop/);
  };
  return { ...operator, follow, expectTenant, expectAll };
}

describe("three commands repair", { timeout: 300_000 }, () => {
  it.each([
    ["b", "b"],
    ["--stored", "bucket"],
  ])("[Y26] a loss of all storage, while clients and the backups in %s go on", async (source, directory) => {
    const { http, fill, createToken, run, must, wipeAll, follow, expectAll } = await withTenants(directory);
    wipeAll();
    await createToken("stopgap");
    // `shop` overtakes the revision of its last good backup, `blog` stays empty, and `fresh` has lost nothing.
    const goOn = async (typed: number): Promise<void> => {
      for (const name of ["default", "shop", "shop", "shop", "shop", "fresh"]) await fill(name, "stray");
      await run(`backup ${directory}`);
      await fill("fresh", `written ${typed}`);
    };
    const typed = await follow(`restore ${source}`, goOn);
    expect(typed).toHaveLength(2);
    await expectAll("good");
    expect(await http("GET fresh/kv/k")).toBe("written 1");

    // The repair can be repeated, and the next restore in place asks nothing.
    await fill("shop", "later");
    await must(typed.at(-1) ?? "");
    expect(await http("GET shop/kv/k")).toBe("later");
    await must(`backup ${directory}`);
    await must(`restore ${source} --namespace shop --replace`);
  });

  it.each([
    ["with schedules", true, "restore b --all --backup before-loss --replace --other-history --jobs pause"],
    ["without them", false, "restore b --all"],
  ])("[Y26] a loss of all storage %s, by the first advice", async (_, hasSchedules, advised) => {
    const { http, must, wipeAll, follow } = await withTenants();
    if (!hasSchedules) for (const name of tenants) await http(`DELETE ${name}/schedules/leap`);
    await must("backup b");
    wipeAll();
    expect(await follow("restore b")).toEqual(["restore b", advised]);
    for (const name of tenants) expect(await http(`GET ${name}/kv/k`)).toBe("good");
  });

  it("[Y26] a loss of all storage, if the first client writes just before the last command", async () => {
    const { fill, wipeAll, follow, expectAll } = await withTenants();
    wipeAll();
    await follow("restore b", async (typed) => (typed === 1 ? fill("shop", "stray") : undefined));
    await expectAll("good");
  });

  it("[Y13] a lost majority, with the survivor's newer data", async () => {
    const { deployment, lost, http, fill, run, follow, expectAll } = await withTenants();
    for (const name of tenants) await fill(name, "newer");
    for (const region of lost) deployment.wipe(region);
    const stdin = vi.spyOn(process, "stdin", "get").mockReturnValue(Readable.from(["y\n"]) as typeof process.stdin);
    onTestFinished(() => stdin.mockRestore());
    const typed = await follow("restore b", async () => {
      expect(await http("PUT shop/kv/k", "stray")).toBe("503");
      expect((await run("backup b --timeout 1")).code).not.toBe(0);
    });
    expect(typed).toEqual(["restore b", "recover b"]);
    await expectAll("newer");
  });

  it("[Y24] a mistake of one tenant, and leave the others alone", async () => {
    const { http, fill, follow, expectTenant } = await withTenants();
    for (const name of tenants) await fill(name, "later");
    await http("DELETE shop/kv/k");
    // The operator knows the tenant, and adds the flag that each message names.
    let line = "restore b";
    const addFlag = (text: string): string =>
      (line += ` ${/--namespace NAME|--replace/.exec(text)?.[0].replace("NAME", "shop")}`);
    await follow(line, undefined, addFlag);
    for (const name of tenants) await expectTenant(name, name === "shop" ? "good" : "later");
    expect(await http("GET default/tokens")).toContain('"saved"');
  });

  it("[Y26] one tenant that is empty, by the first advice", async () => {
    const { deployment, http, fill, must, follow } = await withTenants();
    await http("DELETE shop/schedules/leap");
    await must("backup b");
    deployment.wipeNamespace("shop");
    await fill("blog", "later");
    expect(await follow("restore b")).toEqual(["restore b", "restore b --all --backup before-loss"]);
    expect([await http("GET shop/kv/k"), await http("GET blog/kv/k")]).toEqual(["good", "later"]);
  });

  it("[Y26] one tenant's loss of all storage, and leave the others alone", async () => {
    const { deployment, http, fill, createToken, save, follow, expectTenant } = await withTenants();
    deployment.wipeNamespace("shop");
    await fill("shop", "stray");
    await save("backup b");
    await createToken("later");
    for (const name of ["blog", "default"]) await fill(name, "later");
    expect(await follow("restore b")).toHaveLength(2);
    for (const name of tenants) await expectTenant(name, name === "shop" ? "good" : "later");
    expect(await http("GET default/tokens")).toMatch(/"later".*"saved"|"saved".*"later"/);
  });
});
