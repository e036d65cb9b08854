/** A directory with the backups of several histories, and the API tokens that a restore brings back. */
import { readdirSync, rmSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { advisedIn, refusal, setUp } from "../../../unit/backup/operator.ts";

const repair = "restore b --all --backup before-loss --replace --other-history --jobs pause";

/** The directory `b` has a backup of `blog` and `shop` with the value `good`, and of the API token `saved`. */
async function withBackup() {
  const operator = setUp();
  for (const name of ["blog", "shop"]) await operator.fill(name, "good");
  await operator.createToken("saved");
  await operator.must("backup b");
  await operator.deployment.pass(60_000);
  return operator;
}

describe("synod backup", { timeout: 300_000 }, () => {
  it("[Y28] saves all, and fails, from a loss until its repair. A new directory needs no repair", async () => {
    const { fill, run, must, wipeAll } = await withBackup();
    wipeAll();
    await fill("shop", "stray");
    for (const count of [2, 3]) {
      const { code, text } = await run("backup b");
      expect([code, readdirSync("b/shop").length], text).toEqual([1, count]);
      for (const part of [/shop\/\S+ +another history/, /blog\/\S+ +the namespace is empty/, /_system\/.*1 API token/])
        expect(text).toMatch(part);
      expect(text).toMatch(/a new directory.*\n.*synod restore b\n/);
    }
    await must("backup afresh");
    await must(repair);
    await must("backup b");
  });

  it("[Y28] saves a namespace that only the directory knows, unless the API token may not", async () => {
    const { gateway, run } = await withBackup();
    const unlisted = async (request: Request) => {
      if (!request.url.includes("/namespaces")) return false;
      const response = await gateway.fetch(request);
      const page = (await response.json()) as { readonly namespaces: readonly { readonly name: string }[] };
      return Response.json({ ...page, namespaces: page.namespaces.filter(({ name }) => name !== "blog") }, response);
    };
    const limited = async (request: Request) =>
      request.url.includes("/ns/blog/") ? refusal(403, "forbidden") : unlisted(request);
    for (const kill of [unlisted, limited]) {
      const { code, text } = await run("backup b", kill);
      expect([code, readdirSync("b/blog").length], text).toEqual([0, 2]);
    }
  });
});

describe("synod restore", { timeout: 300_000 }, () => {
  it("[Y26] takes one of two deployments' backups only by name, and then repairs the rest", async () => {
    const { http, fill, run, must, save, wipeAll } = await withBackup();
    // `shop` gets backups of three histories, and production's is not the latest.
    wipeAll();
    rmSync("b/shop", { recursive: true });
    await fill("shop", "staging");
    await must("backup b --namespace shop --no-tokens");
    wipeAll();
    await fill("shop", "production");
    await save("backup b --namespace shop --no-tokens");
    const production = readdirSync("b/shop").at(-1);
    wipeAll();
    await fill("shop", "staging");
    await save("backup b --namespace shop --no-tokens");
    wipeAll();

    expect((await run("restore b --all --backup latest")).code).toBe(1);
    const { text } = await run("restore b --all");
    expect(text).toMatch(new RegExp(`shop/${production} +older: .*\\(history \\w+ has 1 backup since`));
    expect([text.includes("--backup latest"), advisedIn(text)]).toEqual([false, repair]);
    expect(await http("GET shop/kv/k")).toBe("404");
    await must(`restore b --backup shop/${production}`);
    await must(repair);
    expect([await http("GET blog/kv/k"), await http("GET shop/kv/k")]).toEqual(["good", "production"]);
    await must("backup b");
  });

  it("[Y10] revives a revoked token only if the tokens were lost or are named, and then says so", async () => {
    const { http, must, wipeAll } = await withBackup();
    await must("backup b");
    const [first] = readdirSync("b/_system");
    const asOf = /API tokens are back, as of 20\S+: saved\. .*token rotate/;
    const revokeAndRestore = async (): Promise<void> => {
      await http("DELETE default/tokens/saved");
      for (const line of [repair, "restore b --all --replace"]) {
        expect(await must(line)).not.toMatch(asOf);
        expect(await http("GET default/tokens"), line).toContain('"tokens":[]');
      }
    };
    await revokeAndRestore();
    wipeAll();
    expect(await must(`restore b --namespace _system --backup ${first}`)).toMatch(asOf);
    await revokeAndRestore();
    wipeAll();
    expect(await must(repair)).toMatch(asOf);
    expect(await http("GET default/tokens")).toContain('"saved"');
  });
});

describe("an operator who follows the messages", { timeout: 300_000 }, () => {
  it.each(["rotate saved --overlap 1s", "revoke saved"])(
    "[Y10] keeps token %s through a loss with a new backup",
    async (change) => {
      const { http, must, wipeAll } = await withBackup();
      const secrets = async () => (await http("GET default/tokens")).match(/"created":\d+/g);
      const before = await secrets();
      await must(`token ${change}`);
      await must("backup b");
      const after = await secrets();
      wipeAll();
      expect((await must(repair)).includes("API tokens are back")).toBe(change.startsWith("rotate"));
      expect(await secrets()).toEqual(after);
      expect(after).not.toEqual(before);
    },
  );

  it("learns how to replace the root token", async () => {
    expect(await setUp().run("token rotate root --overlap 0")).toMatchObject({
      code: 2,
      text: expect.stringContaining("server's SYNOD_TOKEN") as unknown,
    });
  });

  it("[Y10] leaves production's backups alone while practising a restore", async () => {
    const { http, createToken, must, wipeAll } = await withBackup();
    const files = readdirSync("b", { recursive: true });
    wipeAll();
    await must("restore b --all");
    await createToken("practice");
    await must("token revoke saved");
    expect(readdirSync("b", { recursive: true })).toEqual(files);

    wipeAll();
    expect(await must("restore b --all --json")).toContain('"tokens":["saved"]');
    expect(await http("GET default/tokens")).not.toContain("practice");
  });

  it("[Y27] repeats no job after a loss, and learns how to resume each queue", async () => {
    const { http, send, fill, run, must, wipeAll } = await withBackup();
    await send("PUT", "ns/shop/queues/configured", { attempts: 2 });
    for (const queue of ["configured", "plain", "stopped"])
      await send("POST", `ns/shop/queues/${queue}/jobs`, { data: 1 });
    await http("POST shop/queues/stopped/pause");
    await must("backup b");
    wipeAll();
    await fill("shop", "stray");
    const text = await must(advisedIn((await run("restore b --all")).text));
    expect(text.match(/(?<=synod queue )\w+ \w+(?= --namespace shop)/g)).toEqual([
      ...["jobs configured", "jobs plain"],
      ...["resume configured", "resume plain"],
    ]);
    for (const queue of ["configured", "plain"]) {
      const claim = async () => send("POST", `ns/shop/queues/${queue}/claims`, {});
      expect(await claim(), queue).toMatchObject({ jobs: [] });
      await http(`POST shop/queues/${queue}/resume`);
      expect(await claim(), queue).toMatchObject({ jobs: [{ data: 1 }] });
    }
  });

  it("[Y24] can look at a backup beside the present data, also in another deployment", async () => {
    const { http, fill, run, must, wipeAll } = await withBackup();
    const firstIn = (text: string): string => /^ {2}synod (.*) --url /m.exec(text)?.[1] ?? text;
    for (const line of [`restore b/shop/${readdirSync("b/shop")[0]}`, "restore b --namespace shop"]) {
      await fill("shop", "present");
      await must(firstIn((await run(line)).text));
      expect([await http("GET shop/kv/k"), await http("GET shop-copy/kv/k")]).toEqual(["present", "good"]);
      wipeAll();
    }
  });

  it("[Y24] can get single keys back from the data that a restore has replaced", async () => {
    const { http, fill, must, wipeAll } = await withBackup();
    wipeAll();
    await fill("shop", "later");
    const text = await must(repair);
    expect(text).toMatch(/synod export --namespace shop-replaced .*\| synod import --namespace shop --existing skip/);
    await must(/^ {4}synod (restore .*) --url /m.exec(text)?.[1] ?? text);
    expect([await http("GET shop/kv/k"), await http("GET shop-replaced/kv/k")]).toEqual(["good", "later"]);
  });

  it("saves one replica of each namespace without the root token", async () => {
    const { run } = await withBackup();
    const notRoot = ({ url }: Request) => url.includes("/ns/_system/") && refusal(403, "forbidden");
    const { code, text } = await run("backup c --replica wnam --no-tokens", notRoot);
    expect([code, readdirSync("c")], text).toEqual([0, expect.arrayContaining(["blog", "shop"])]);
  });
});
